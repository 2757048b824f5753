#include "node/replica/history/retention.h"

namespace syncline::core {

namespace {

constexpr std::uint64_t kMinuteMs = 60'000, kHourMs = 60 * kMinuteMs, kDayMs = 24 * kHourMs;
constexpr std::uint64_t kTrimEveryMs = 1'000, kMeasureIdleMs = 30'000;
constexpr std::uint64_t kRewindPinMs = kHourMs;
constexpr std::size_t kTrimRows = 512;

// From this age on, thinning spares only the versions that were live at a multiple of `grid_ms`.
constexpr struct {
  std::uint64_t age_ms, grid_ms;
} kTiers[] = {{kDayMs, kHourMs}, {kHourMs, 10 * kMinuteMs}};

std::string retention_key(FolderId folder) { return "history/" + std::to_string(folder); }

}  // namespace

Retention::Retention(FolderScope& folder, HistoryStore& store, const HistoryPolicy& policy)
    : folder_(folder), store_(store), policy_(policy) {
  const Bytes saved = folder.env.load(retention_key(folder.id));
  Reader in(saved);
  since_ms_ = in.varint(), rewind_ms_ = in.varint(), rewind_until_ms_ = in.varint();
  if (policy.days > 0 || !saved.empty()) sweep_from_ = 0;
  // Nothing is recorded while the history is off, or while this node lacks the folder.
  if (!saved.empty() && (policy.days == 0 || folder.was_never_scanned())) since_ms_ = 0, save();
}

void Retention::save() {
  Writer out;
  out.varint(since_ms_), out.varint(rewind_ms_), out.varint(rewind_until_ms_);
  folder_.env.save(retention_key(folder_.id), out.data());
}

std::optional<std::uint64_t> Retention::since_ms(std::uint64_t wanted_ms) const {
  if (policy_.days == 0) return std::nullopt;
  std::uint64_t since = since_ms_ > 0 ? since_ms_ : folder_.env.now.wall_ms;
  if (rewind_until_ms_ > 0 && wanted_ms == rewind_ms_) since = std::min(since, rewind_ms_);
  for (const Period& pin : pins_) {
    if (wanted_ms <= pin.last_ms) since = std::min(since, pin.first_ms);
  }
  return since;
}

void Retention::set_pins(std::vector<Period> pins) {
  pins_ = std::move(pins);
  cursors_ = {};
}

void Retention::pin_for_rewind(std::uint64_t at_ms) {
  if (at_ms < since_ms(at_ms).value_or(kNever)) return;
  rewind_ms_ = at_ms;
  rewind_until_ms_ = folder_.env.now.wall_ms + kRewindPinMs;
  save();
}

bool Retention::is_pinned(const HistoryRow& row) const {
  return (rewind_until_ms_ > 0 && Period{rewind_ms_, rewind_ms_}.overlaps(row)) ||
         std::ranges::any_of(pins_, [&](const Period& pin) { return pin.overlaps(row); });
}

bool Retention::is_conflict(const HistoryRow& row) const {
  return folder_.ledger.conflicts.find_open(folder_.id, row.record.path, row.record.dot)
      .has_value();
}

std::uint64_t Retention::age_ms(const HistoryRow& row) const {
  return folder_.env.now.wall_ms - std::min(folder_.env.now.wall_ms, row.stored_ms);
}

void Retention::tick() {
  const Now now = folder_.env.now;
  if (policy_.days > 0 && (since_ms_ == 0 || since_ms_ > now.wall_ms + kHourMs))
    since_ms_ = now.wall_ms, save();
  if (!can_work()) return;
  if (!has_more_ && now.mono_ms < due_ms_) {
    if (store_.needs_flush()) flush();
    return;
  }
  due_ms_ = now.mono_ms + kTrimEveryMs;
  if (now.wall_ms > rewind_until_ms_) rewind_until_ms_ = 0;
  if (now.mono_ms >= restart_ms_) {  // rows that were passed over may be free by now
    restart_ms_ = now.mono_ms + kHourMs;
    cursors_ = {};
  }
  const HistoryTable::Totals& totals = store_.table.totals();
  has_more_ = totals.versions > 0 && (thin(0) || thin(1) || evict() || yield_to_floor());
  const bool may_have_changed =
      totals.bytes + folder_.counts().bytes != measured_bytes_ || now.mono_ms >= measure_ms_;
  if (store_.needs_flush() || (totals.bytes > 0 && may_have_changed)) flush();
  sweep();
}

// `visit` returns false to stop before its row. Mostly that is the first row.
bool Retention::walk(Bytes& cursor, const std::function<bool(HistoryRow&)>& visit) {
  for (const std::size_t limit : {std::size_t{1}, kTrimRows}) {
    auto rows = store_.table.oldest(cursor, limit);
    for (HistoryRow& row : rows) {
      if (!visit(row)) return false;
      cursor = age_position(row);
    }
    if (rows.size() < limit) return false;
  }
  return true;
}

// The row stays, so that a rewind can say what it cannot restore.
bool Retention::thin(std::size_t tier) {
  return exceeds(allowed_) && walk(cursors_.thinned[tier], [&](HistoryRow& row) {
           if (!exceeds(allowed_) || age_ms(row) < kTiers[tier].age_ms) return false;
           const std::uint64_t grid_ms = kTiers[tier].grid_ms;
           const bool is_intermediate = !row.record.base.is_zero() && row.replaced_by == Kind::file;
           const bool is_on_grid = (row.from_ms + grid_ms - 1) / grid_ms * grid_ms < row.until_ms;
           if (is_intermediate && !is_on_grid && !is_pinned(row) && !is_conflict(row))
             store_.release(row);
           return true;
         });
}

bool Retention::evict() {
  return walk(cursors_.evicted, [&](HistoryRow& row) {
    if (age_ms(row) < policy_.days * kDayMs && !exceeds(allowed_) &&
        store_.table.totals().versions <= policy_.max_versions)
      return false;
    if (is_pinned(row) || is_conflict(row)) return true;
    store_.erase(row);
    if (policy_.days > 0 && row.until_ms > since_ms_) since_ms_ = row.until_ms, save();
    return true;
  });
}

bool Retention::yield_to_floor() {
  return exceeds(allowed_by_floor_) && walk(cursors_.yielded, [&](HistoryRow& row) {
           if (!exceeds(allowed_by_floor_)) return false;
           if (!is_conflict(row)) store_.release(row);
           return true;
         });
}

void Retention::flush() {
  const std::uint64_t kept = store_.table.totals().bytes;
  measured_bytes_ = kept + folder_.counts().bytes;
  measure_ms_ = folder_.now_ms() + kMeasureIdleMs;
  store_.flush([this, kept](const Result<DiskUsage>& disk) {
    if (!disk) return;
    const std::uint64_t percent = disk->total_bytes / 100, room = kept + disk->free_bytes;
    allowed_by_floor_ = room - std::min(room, percent * policy_.min_free_percent);
    allowed_ = std::min(allowed_by_floor_, percent * policy_.max_disk_percent);
    has_more_ |= exceeds(allowed_);
    // A row may have got its bytes after the cursor had passed it.
    if (exceeds(allowed_by_floor_) && store_.table.oldest(cursors_.yielded, 1).empty())
      cursors_.yielded.clear();
    // An empty history is not measured, so these figures would go stale.
    if (!exceeds(0)) allowed_ = allowed_by_floor_ = UINT64_MAX;
  });
}

// Looks once per run for files that no row claims. A crash or a rebuilt index leaves such files.
void Retention::sweep() {
  if (!sweep_from_) return;
  const ListHistoryJob job{*std::exchange(sweep_from_, std::nullopt)};
  folder_.jobs.start<std::vector<Hash128>>("", true, job, [this](const auto& contents) {
    for (const Hash128& content : contents) store_.drop_if_unclaimed(content);
    if (!contents.empty()) sweep_from_ = contents.front().bytes[0] + 1U;
  });
}

}  // namespace syncline::core
