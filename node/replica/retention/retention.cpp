#include "node/replica/retention/retention.h"

#include "protocol/check.h"
#include "protocol/rule.h"

namespace syncline::core {

constexpr std::uint64_t kHourMs = 3'600'000, kDayMs = 24 * kHourMs;
constexpr std::uint64_t kTrimEveryMs = 1'000, kTrimSoonMs = 20, kMeasureIdleMs = 30'000;
constexpr std::size_t kTrimRows = 512;
// A path with more short-lived versions than this is busy, as a log is.
constexpr std::size_t kVersionsOfQuietPath = 8;

static std::string retention_key(FolderId folder) { return "history/" + std::to_string(folder); }

Retention::Retention(FolderScope& folder, HistoryStore& store, const AlarmBook& book)
    : folder_(folder), store_(store), book_(book), policy_(store.policy) {
  const Bytes saved = folder.env.load(retention_key(folder.id));
  Reader in(saved);
  since_ms_ = in.varint(), restorable_since_ms_ = in.varint(), all_kept_since_ms_ = in.varint();
  if (policy_.days > 0 || !saved.empty()) store.begin_sweep();
  if (!saved.empty() && folder.was_never_scanned()) {
    // The folder was removed from this node and added again, so its history has a gap.
    since_ms_ = 0;
    save();
  }
}

void Retention::save() {
  Writer out;
  out.varint(since_ms_), out.varint(restorable_since_ms_), out.varint(all_kept_since_ms_);
  folder_.env.save(retention_key(folder_.id), out.data());
}

std::optional<std::uint64_t> Retention::since_ms() const {
  if (policy_.days == 0) return std::nullopt;
  return since_ms_ > 0 ? since_ms_ : folder_.env.now.wall_ms;
}

std::optional<std::uint64_t> Retention::restorable_since_ms() const {
  const auto listed_ms = since_ms();
  return listed_ms ? std::max(*listed_ms, restorable_since_ms_) : listed_ms;
}

void Retention::reach_back_to(std::uint64_t since_ms) {
  const std::uint64_t now_ms = store_.clock.now_ms();
  since_ms = std::max(since_ms, now_ms - std::min(now_ms, policy_.days * kDayMs));
  if (since_ms >= since_ms_) return;
  if (restorable_since_ms_ <= since_ms_)
    restorable_since_ms_ = std::min(restorable_since_ms_, since_ms);
  since_ms_ = since_ms;
  save();
}

void Retention::pin_for_rewind(std::uint64_t at_ms) {
  rewind_ms_ = at_ms;
  restart_ms_ = folder_.now_ms() + kHourMs;
}

// For a restore, this compares the hash and not the path, because after a rename the row of another
// path keeps the contents.
bool Retention::is_needed(const HistoryRow& row) const {
  return folder_.ledger.conflicts.find_open(folder_.id, row.record.path, row.record.dot) ||
         folder_.index.restore_needs(folder_.id, row.record.content.hash);
}

// True if the row must not be erased. That includes a version whose file is still in the synced
// folder, because without its row the file would not be moved into the history when it is replaced.
bool Retention::is_in_use(const HistoryRow& row) const {
  const auto& disk = folder_.peek(row.record.path).disk;
  return (disk && disk->dot == row.record.dot && needs_bytes(row.record.content)) || is_needed(row);
}

bool Retention::protects(const HistoryRow& row) const {
  return row.is_protected && !is_needed(row) && !is_released(row);
}

bool Retention::is_released(const HistoryRow& row) const {
  const ReplicaOptions& options = folder_.env.options;
  const NodeId writer = folder_.ledger.members.node_of(row.replaced_on);
  if (row.is_overruled && (!options.archive || writer == options.self)) return true;
  const AlarmBook::Verdicts& binding = options.archive ? book_.own_verdicts() : book_.verdicts();
  const auto verdicts = binding.find(writer);
  const auto releases = [&](const auto& v) { return v.approves && v.period.has_replaced(row); };
  return verdicts != binding.end() && std::ranges::any_of(verdicts->second, releases);
}

// Nothing expires on an archive that has been removed from the cluster. It may have the last copy
// of the files, and it receives nothing new that could fill its disk.
bool Retention::has_expired(const HistoryRow& row) const {
  if (policy_.days == 0) return true;
  if (folder_.env.options.archive && !folder_.ledger.members.departure().empty()) return false;
  return row.stored_ms + policy_.days * kDayMs <= store_.clock.now_ms();
}

bool Retention::is_cached(const PastVersion& version) const {
  const Record& record = version.record;
  return folder_.env.caches_of(folder_.id)
      .contains(record.path, kind_of_past(record.content.kind, version.replaced_by));
}

Retention::Rank Retention::rank_of(const HistoryRow& row) const {
  if (protects(row) || is_needed(row)) return Rank::kept;
  if (row.record.content.size > store_.space.quota().bytes) return Rank::oversized;
  const auto was_live = [&](std::uint64_t ms) { return Period{ms, ms}.overlaps(row); };
  const auto precedes = [&](const MassChange& alarm) { return was_live(alarm.period.first_ms); };
  if (was_live(rewind_ms_) || std::ranges::any_of(book_.open(), precedes)) return Rank::pinned;
  if (row.is_protected) return Rank::released;
  return folder_.index.conflict(folder_.id, row.record.path, row.record.dot) ? Rank::loser
                                                                             : Rank::short_lived;
}

// On a nearly full disk, the history may still use half of the minimum free space without an alarm,
// because a history that small is not what has filled the disk.
Footprint Retention::allowance() const {
  const FreeSpace& space = store_.space;
  return space.is_measured() && space.is_at_min_free() ? space.quota().least(space.min_free() / 2)
                                                       : space.quota();
}

// True if the disk should be measured before the first scan has ended, which tick() otherwise waits
// for. While an alarm is open, the uploads from the server that caused it are not written until a
// measurement shows that they fit.
static bool measures_early(const FolderScope& folder, const HistoryStore& store) {
  return !folder.policy.space_limited_writers.empty() && !store.space.is_measured() &&
         store.policy.days > 0 && !folder.stopped() && !store.needs_flush();
}

std::uint64_t Retention::next_tick_ms() const {
  if (store_.is_flushing()) return kNever;
  if (!folder_.scanned) return measures_early(folder_, store_) ? ticked_ms_ + kTrimEveryMs : kNever;
  const bool is_wanted = !flush_failed_ && (store_.needs_flush() || store_.space.wants_measuring());
  return has_more_ ? 0 : ticked_ms_ + (is_wanted ? kTrimSoonMs : kTrimEveryMs);
}

void Retention::tick() {
  const Now now = folder_.env.now;
  if (policy_.days == 0 && since_ms_ > 0) {
    // The history was turned off. If it is turned on again, it is complete only from that time.
    since_ms_ = 0;
    save();
  }
  if (policy_.days > 0) store_.clock.tick();
  if (policy_.days > 0 && (since_ms_ == 0 || since_ms_ > store_.clock.timestamp_ms() + kHourMs)) {
    since_ms_ = restorable_since_ms_ = all_kept_since_ms_ = now.wall_ms;
    save();
  }
  if (now.mono_ms < next_tick_ms()) return;
  ticked_ms_ = now.mono_ms;
  if (!folder_.scanned) return flush();
  store_.ages.forget_expired();
  store_.conflicts.update(store_.space.quota());
  if (now.mono_ms >= restart_ms_) {
    // Start from the oldest row every hour, because rows that were skipped may be droppable by now.
    cursors_ = {};
    rewind_ms_ = kNever;
    restart_ms_ = now.mono_ms + kHourMs;
  }
  const Bytes renewed = age_position(store_.take_renewed_ms());
  for (Bytes& cursor : cursors_) cursor = std::min(cursor, renewed);
  has_more_ = store_.table.totals().versions > 0 && (drop_cached() || expire() || shrink());
  if (!has_more_ && !store_.needs_flush()) store_.space.on_trimmed();
  if (!has_more_) is_over_limit_ = !fits();
  const bool may_have_changed =
      store_.table.totals().kept.bytes + folder_.counts().bytes != measured_bytes_ ||
      now.mono_ms >= measure_ms_ || store_.space.wants_measuring() ||
      (store_.space.is_holding() && now.mono_ms + kMeasureIdleMs >= measure_ms_ + kTrimEveryMs);
  if (store_.needs_flush() || (policy_.days > 0 && may_have_changed)) flush();
  store_.sweep();
}

// Visits one page of rows after `cursor`, oldest first. If `visit` returns false, the walk stops
// and will resume with that row. This usually happens at the first row, so that row is read alone.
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

bool Retention::expire() {
  return walk(cursors_[0], [&](HistoryRow& row) {
    if (!has_expired(row)) return false;
    // If the version has lost an open conflict and its file is deleted, nobody has wanted it for a
    // whole retention period, so resolve the conflict. That restarts the row's retention.
    const Record& version = row.record;
    if (policy_.days > 0 && has_tombstone(folder_.peek(version.path)) &&
        folder_.ledger.conflicts.resolve(folder_.id, version.path, version.dot))
      return true;
    // Make drop() advance the start of the whole history, because all older rows have expired, too.
    row.is_protected = true;
    if (!is_in_use(row)) drop(row, true);
    return true;
  });
}

// The row of a renamed file has no contents, because those of its new path will have. If that path
// has just become a cache, the row needs its own reference.
void Retention::claim_moved_contents(const HistoryRow& row) {
  constexpr std::size_t kCopiesSearched = 8;
  const Content& content = row.record.content;
  if (row.has_bytes || !needs_bytes(content) || is_cached(row)) return;
  const auto is_in_cache = [this](const std::string& path) {
    return swept_caches_.contains(path, Kind::file);
  };
  const auto copies = folder_.index.paths_with(folder_.id, content.hash, kCopiesSearched);
  if (RULE(file_moved_before_the_rule_is_kept,
           store_.table.keeps(content.hash) || std::ranges::any_of(copies, is_in_cache)))
    store_.share(row);
}

// The history is no shorter for that, because no rewind asks for these versions.
bool Retention::drop_cached() {
  const CacheRules& caches = folder_.env.caches_of(folder_.id);
  if (std::exchange(swept_caches_, caches) != caches) claiming_after_ = dropping_after_ = Bytes();
  std::optional<Bytes>& cursor = claiming_after_ ? claiming_after_ : dropping_after_;
  const auto visit = [&](HistoryRow& row) {
    if (claiming_after_)
      claim_moved_contents(row);
    else if (RULE(new_cache_loses_its_history, is_cached(row)) && !is_in_use(row))
      store_.erase(row);
    return true;
  };
  if (cursor && !walk(*cursor, visit)) cursor.reset();
  return dropping_after_.has_value();
}

// True if the history is larger than the folder, on a node whose disk is discarded with it. Such a
// node needs this extra limit, because a container often sees the size of the whole machine's disk,
// and not that of its volume.
static bool outgrows_folder(const FolderScope& folder, const Footprint& history) {
  constexpr std::uint64_t kAlwaysAllowedBytes = 8 << 20;
  return folder.env.options.ephemeral &&
         history.bytes > std::max(kAlwaysAllowedBytes, folder.counts().bytes);
}

// True if a path has many short-lived versions, as a log does. `older` are its rows before the
// newest. A file that is large for the quota has many as soon as those take a third of the quota,
// because it would have pushed out everything else before it reached kVersionsOfQuietPath.
static bool has_many_versions(const std::vector<HistoryRow>& older, const Footprint& quota) {
  std::uint64_t versions = 0, bytes = 0;
  for (const HistoryRow& row : older) {
    if (row.is_protected) continue;
    ++versions;
    bytes += row.record.content.size;
  }
  return versions >= kVersionsOfQuietPath || bytes > quota.bytes / 3;
}

// The newer row causes the drop, because the walks visit each row only once, and a version is still
// its path's newest when it enters the history. Several rows are examined, because losers arrive
// out of order, and are needed until their conflicts are resolved.
void Retention::drop_older(const HistoryRow& row, std::size_t distance, Rank rank, bool with_row) {
  constexpr std::size_t kRowsExamined = 8;
  if (!with_row && !row.has_bytes) return;
  auto older = store_.table.list(row.record.path, false, history_position(row.record),
                                 distance - 1 + kRowsExamined);
  // The version before a bad save is the one that somebody will ask for.
  if (distance < kVersionsOfQuietPath && !has_many_versions(older, store_.space.quota())) return;
  for (; older.size() >= distance; older.pop_back()) {
    HistoryRow& old = older.back();
    // Released versions are left to their own walk, because dropping one shortens the history.
    if (!old.is_protected && (with_row ? !is_in_use(old) : old.has_bytes) && rank_of(old) <= rank)
      drop(old, with_row);
  }
}

bool Retention::shrink() {
  const FreeSpace& space = store_.space;
  const auto too_large = [&] {
    return !used().fits(space.quota()) || !space.deficit().empty() ||
           outgrows_folder(folder_, used());
  };
  const auto too_many = [&] { return has_too_many(); };
  auto cursor = cursors_.begin();
  const auto pass = [&](const auto& is_due, const auto& visit) {
    ++cursor;
    return is_due() && walk(*cursor, [&](HistoryRow& row) {
             if (!is_due()) return false;
             visit(row);
             return true;
           });
  };
  // Drops only the contents. The row stays, so that a rewind can report what it cannot restore.
  // Losers go only in their own walk, because it has a condition of its own.
  const auto bytes_of = [&](Rank rank) {
    return [this, rank](HistoryRow& row) {
      const Rank own = row.has_bytes ? rank_of(row) : Rank::kept;
      if (own == Rank::loser ? rank == own : own <= rank) drop(row, false);
    };
  };
  const auto rows_of = [&](Rank rank) {
    return [this, rank](HistoryRow& row) {
      if (rank_of(row) <= rank && !is_in_use(row)) drop(row, true);
    };
  };
  const auto second_copies = [&](HistoryRow& row) { store_.drop_second_copy(row.record.content); };
  const auto older = [&](std::size_t distance, Rank rank, bool with_row) {
    return [=, this](HistoryRow& row) { drop_older(row, distance, rank, with_row); };
  };
  // A loser may be the only copy of a user's write, so it stays on a full disk for as long as a
  // protected version would stay without an alarm.
  const auto losers_are_due = [&] {
    return outgrows_folder(folder_, used()) ||
           (too_large() && !RULE(few_losers_outlast_a_full_disk, used().fits(allowance())));
  };
  const auto is_urgent = [&] { return !space.urgent_deficit().empty(); };
  return pass(too_large, bytes_of(Rank::oversized)) ||
         pass(too_large, older(kVersionsOfQuietPath, Rank::loser, false)) ||
         pass(too_large, older(1, Rank::short_lived, false)) ||
         pass(too_large, bytes_of(Rank::short_lived)) || pass(too_large, second_copies) ||
         pass(too_large, bytes_of(Rank::released)) || pass(losers_are_due, bytes_of(Rank::loser)) ||
         pass(is_urgent, bytes_of(Rank::pinned)) ||
         pass(too_many, older(kVersionsOfQuietPath, Rank::loser, true)) ||
         pass(too_many, rows_of(Rank::short_lived)) || pass(too_many, rows_of(Rank::pinned));
}

void Retention::drop(HistoryRow& row, bool with_row) {
  CHECK(!is_needed(row), row.record.path);
  CHECK(!protects(row) || has_expired(row), row.record.path);
  if (with_row) {
    store_.erase(row);
  } else {
    store_.release(row);
  }
  if (policy_.days == 0) return;
  // The history is now incomplete up to the end of this version. An archive limits that time,
  // because a hostile member could offer a version that expires at once but claims to have ended
  // today, and so make the archive refuse rewinds to any earlier time.
  const std::uint64_t until_ms =
      folder_.env.options.archive ? std::min(row.until_ms, row.stored_ms) : row.until_ms;
  all_kept_since_ms_ = std::max(all_kept_since_ms_, until_ms);
  if (row.is_protected) restorable_since_ms_ = std::max(restorable_since_ms_, until_ms);
  if (row.is_protected && with_row) since_ms_ = std::max(since_ms_, until_ms);
  save();
}

void Retention::flush() {
  measured_bytes_ = store_.table.totals().kept.bytes + folder_.counts().bytes;
  measure_ms_ = folder_.now_ms() + kMeasureIdleMs;
  store_.flush([this](bool worked) {
    flush_failed_ = !worked;
    has_more_ |= worked && !store_.space.deficit().empty();
  });
}

}  // namespace syncline::core
