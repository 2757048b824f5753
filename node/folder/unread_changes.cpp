#include "node/folder/unread_changes.h"

#include <algorithm>

namespace syncline {

namespace {
// A small file that others keep writing gets this many looks. Waiting longer would stop the site.
constexpr unsigned kBusyLooksMax = 3;
constexpr std::size_t kExpeditedAtOnce = 32;  // as many looks as may run
// A barrier's time runs out without an event.
constexpr std::chrono::milliseconds kDeadlineCheck{50};
// A file that stays open for longer is no upload between two chunks, but rather a log.
constexpr std::chrono::seconds kSkippedRemembered{5};
constexpr std::size_t kSkippedMax = 256;
}  // namespace

UnreadChanges::UnreadChanges(const FolderContext& context, const FolderCondition& condition,
                             Intake& intake, Looks looks)
    : context_(context),
      condition_(condition),
      intake_(intake),
      looks_(std::move(looks)),
      timer_(context.scheduler.add_timer([this] { poll(); })) {}

std::uint64_t UnreadChanges::now_ms() const {
  return static_cast<std::uint64_t>(context_.scheduler.now().time_since_epoch() /
                                    std::chrono::milliseconds(1));
}

void UnreadChanges::add(const std::string& path, Goal goal, ChangeSize size) {
  changes_.add(++last_ticket_, size, {path, now_ms(), std::move(goal)});
}

void UnreadChanges::on_event(const WatchEvent& event) {
  using Kind = WatchEvent::Kind;
  const Goal::Kind kind = event.subtree ? Goal::Kind::scan : Goal::Kind::look;
  // A peer can fetch a large version only while the file still has those bytes.
  const bool is_write = event.kind == Kind::modified || event.kind == Kind::closed_write;
  if (is_write && intake_.is_large(event.path)) note_skipped(event.path);
  switch (event.kind) {
    case Kind::created:
      return add(event.path, {event.directory ? kind : Goal::Kind::link});
    case Kind::modified:  // so the new name is an open file, and its close will count
      return changes_.finish(
          event.path, [](ChangeTicket, const Goal& goal) { return goal.kind == Goal::Kind::link; });
    case Kind::moved:
      add(event.path, {kind});
      return add(event.from, {kind, event.path});
    case Kind::arrived:
    case Kind::closed_write:
    case Kind::vanished:
      return add(event.path, {kind});
    case Kind::rescan:
      return add(event.path, {Goal::Kind::scan}, ChangeSize::large);
    case Kind::attributes:
    case Kind::root_lost:
      return;
  }
}

// A busy file has another writer. If that one has closed it again, the next look may succeed.
void UnreadChanges::on_look(const std::string& path, ChangeTicket upto, bool was_busy) {
  for (Flush& flush : flushes_) {
    if (flush.upto && upto >= *flush.upto) flush.unlooked.erase(path);
  }
  const ChangeTicket last = changes_.last_ticket(path);
  const bool retries = was_busy && last > upto && changes_.size_of(last) == ChangeSize::small;
  changes_.finish(path, [&](ChangeTicket ticket, Goal& goal) {
    if (ticket > upto || goal.kind == Goal::Kind::scan) return false;
    if (retries && ++goal.busy_looks < kBusyLooksMax) return false;
    if (was_busy && goal.kind == Goal::Kind::look) note_skipped(path);
    return true;
  });
  if (was_busy) return;
  skipped_ms_.erase(path);
  if (last > upto && intake_.is_large(path)) note_skipped(path);
}

void UnreadChanges::note_skipped(const std::string& path) {
  const std::uint64_t now = now_ms();
  if (!skipped_ms_.insert_or_assign(path, now).second) return;
  std::erase_if(skipped_ms_,
                [&](const auto& each) { return now >= each.second + to_ms(kSkippedRemembered); });
  if (skipped_ms_.size() > kSkippedMax) skipped_ms_.erase(path);
}

std::string UnreadChanges::growing_file() const {
  for (const auto& [path, since_ms] : skipped_ms_)
    if (now_ms() < since_ms + to_ms(kSkippedRemembered)) return path;
  return "";
}

void UnreadChanges::on_own_change(const std::string& path) {
  if (!intake_.contains(path) && !looks_.is_running(path)) on_look(path, last_ticket_, false);
  if (!flushes_.empty()) context_.scheduler.set_timer(timer_, context_.scheduler.now());
}

void UnreadChanges::on_paced(const std::string& path) {
  measure_new_changes();  // no reader waits for a large file, in a burst or not
  changes_.make_burst(path);
}

void UnreadChanges::clear() {
  changes_ = {};
  skipped_ms_.clear();
  for (const Flush& flush : std::exchange(flushes_, {}))
    context_.tell(ChangesFlushed{flush.order.folder, flush.order.round, false});
}

void UnreadChanges::flush(const FlushChanges& order) {
  const bool is_long = order.role == ClientRole::uploader;
  const std::uint64_t patience_ms = to_ms(is_long ? limits::barrier_long : limits::barrier_short);
  flushes_.push_back({order, order.everything ? UINT64_MAX : now_ms() + patience_ms});
}

void UnreadChanges::on_watcher_drained() {
  if (flushes_.empty() || flushes_.back().upto) return;
  measure_new_changes();
  for (Flush& flush : flushes_) {
    if (flush.upto) continue;
    if (flush.order.everything) {
      ++last_ticket_;  // tells the looks that begin from now on from the running ones
      flush.unlooked = intake_.paths();
      for (std::string& path : looks_.running()) flush.unlooked.insert(std::move(path));
    }
    flush.upto = last_ticket_;
  }
  poll();
}

// Costs one stat for each change, and only while barriers ask.
void UnreadChanges::measure_new_changes() {
  const auto folder = context_.options.slot->get();
  if (!folder) return;
  const auto& small = changes_.of(ChangeSize::small);
  for (auto next = small.upper_bound(measured_upto_); next != small.end();
       next = small.upper_bound(measured_upto_)) {
    measured_upto_ = next->first;
    measure(*folder->fs, measured_upto_);
  }
}

void UnreadChanges::measure(FileSystem& disk, ChangeTicket ticket) {
  const auto [path, since_ms, goal] = changes_.of(ChangeSize::small).at(ticket);  // a copy
  if (goal.kind == Goal::Kind::scan) return;
  const auto stat = disk.stat(goal.renamed_to.empty() ? path : goal.renamed_to);
  const bool is_file = stat && stat->type == FileType::file;
  // A look this early could come before the open() has ended, and publish the empty file.
  if (goal.kind == Goal::Kind::link && is_file && stat->print.size == 0)
    return changes_.finish(path, [&](ChangeTicket each, const Goal&) { return each == ticket; });
  if ((is_file && size_of_change(stat->print.size) == ChangeSize::large) ||
      changes_.size_of(changes_.first_ticket(path)) == ChangeSize::large)
    changes_.make_large(path);
}

bool UnreadChanges::do_readers_await(const std::string& path) const {
  const ChangeTicket ticket = flushes_.empty() ? 0 : changes_.first_ticket(path);
  return ticket != 0 && ticket <= measured_upto_ && changes_.size_of(ticket) == ChangeSize::small;
}

// Ends the delays of temporary names and links, and the back-off of growing files.
void UnreadChanges::expedite(ChangeSize size, ChangeTicket upto) {
  std::size_t count = 0;
  for (const auto& [ticket, change] : changes_.of(size)) {
    if (ticket > upto || ++count > kExpeditedAtOnce) return;
    if (!looks_.is_running(change.path) &&
        intake_.expedite(change.path, context_.scheduler.now(), size == ChangeSize::small))
      looks_.looks_due();
  }
}

// A change without a look of its own was left to a scan, or its folder has stopped.
void UnreadChanges::forget_finished() {
  if (condition_.scanning) return;
  changes_.sweep([this](const auto& change) { return !looks_.has_work_at(change.path); });
  if (!changes_.has_overflowed() || !changes_.empty() || intake_.slow_since()) return;
  if (intake_.next_deadline().value_or(WorkScheduler::kNever) > context_.scheduler.now())
    changes_.end_overflow();
}

void UnreadChanges::advance_unlooked(Flush& flush) {
  std::size_t count = 0;
  for (auto path = flush.unlooked.begin();
       path != flush.unlooked.end() && count < kExpeditedAtOnce;) {
    if (!looks_.has_work_at(*path)) {
      path = flush.unlooked.erase(path);
      continue;
    }
    if (intake_.is_delayed(*path) && !looks_.is_running(*path) &&
        intake_.expedite(*path, context_.scheduler.now(), false))
      looks_.looks_due();
    ++count;
    ++path;
  }
}

Obstacle::Kind UnreadChanges::obstacle_of(const Flush& flush) const {
  const std::string& path = flush.order.path;
  const bool awaits_scan =
      flush.order.everything && (condition_.scanning || condition_.doubts_absences);
  if (!flush.upto || !flush.unlooked.empty() || awaits_scan) return Obstacle::Kind::awaited;
  if (path.empty()) return changes_.obstacle(flush.order.role, *flush.upto, now_ms()).kind;
  const bool is_unread = changes_.concerns(path, *flush.upto) ||
                         (changes_.has_overflowed() && looks_.has_work_at(path));
  return is_unread ? Obstacle::Kind::awaited : Obstacle::Kind::none;
}

bool UnreadChanges::try_to_answer(const Flush& flush) {
  const Obstacle::Kind obstacle = obstacle_of(flush);
  if (obstacle == Obstacle::Kind::awaited && now_ms() < flush.deadline_ms) return false;
  context_.tell(
      ChangesFlushed{flush.order.folder, flush.order.round, obstacle == Obstacle::Kind::none});
  return true;
}

void UnreadChanges::poll() {
  forget_finished();
  if (flushes_.empty()) return;
  for (Flush& flush : flushes_) advance_unlooked(flush);
  std::erase_if(flushes_, [this](const Flush& flush) { return try_to_answer(flush); });
  for (const ChangeSize size : kChangeSizes) {
    ChangeTicket upto = 0;
    for (const Flush& flush : flushes_) {
      if (waits_for(flush.order.role, size)) upto = std::max(upto, flush.upto.value_or(0));
    }
    expedite(size, upto);
  }
  if (!flushes_.empty())
    context_.scheduler.set_timer(timer_, context_.scheduler.now() + kDeadlineCheck);
}

}  // namespace syncline
