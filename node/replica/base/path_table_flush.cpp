// The part of PathTable that serves flushes. A *flush* waits until the changes that applications
// have finished so far (closed files, renames and deletions) have been read and published. Each
// change has a *ticket*, which is its sequence number.
#include "node/replica/base/path_table.h"
#include "protocol/subtree.h"

namespace syncline::core {

// If a file is written again and again, a flush gives up on it after this many failed reads. Web
// requests wait for flushes, so waiting longer would stall the site.
constexpr unsigned kMaxFailedReads = 3;
constexpr std::size_t kExpeditedAtOnce = 32;

// No further change is added if the path already has one that the same read will finish.
void PathTable::add_change(const std::string& path, ChangeSize size, ChangeKind kind) {
  const PendingRead* read = waiting(path);
  if (!read && kind != ChangeKind::scan) return;  // the table was full, so a scan covers it
  const auto own = claims_.find(path);
  const ChangeTicket covered =
      own != claims_.end() && own->second.read ? own->second.covers_upto : 0;
  const ChangeTicket last = changes_.last_ticket(path);
  if (kind != ChangeKind::read || last <= covered || changes_.goal(last).kind != kind)
    changes_.add(++env_.last_change, ChangeSize::small,
                 {path, env_.now.mono_ms, {kind, last_report_}});
  if (size == ChangeSize::large ||
      changes_.size_of(changes_.first_ticket(path)) == ChangeSize::large)
    changes_.make_large(path);
  else if (read && read->priority == Priority::bulk)
    changes_.make_burst(path);
  if (changes_.size() > 2 * limits_.waiting_paths) collapse();
}

void PathTable::on_written(const std::string& path) {
  changes_.finish(path, [](ChangeTicket, Change& each) { return each.kind == ChangeKind::link; });
}

// Finishes the path's changes that a read has covered. A read ends as `busy` if the file was opened
// for writing again. If that writer has closed it by now, the next read may succeed, so the changes
// stay. Returns true if a change was given up because its file was busy.
bool PathTable::end_changes(const std::string& path, ChangeTicket upto, ReadEnd end) {
  const ChangeTicket last = changes_.last_ticket(path);
  const bool may_succeed =
      end == ReadEnd::outdated ||
      (end == ReadEnd::busy && last > upto && changes_.size_of(last) == ChangeSize::small);
  bool is_skipped = false;
  changes_.finish(path, [&](ChangeTicket ticket, Change& change) {
    if (ticket > upto || change.kind == ChangeKind::scan) return false;
    if (may_succeed && ++change.failed_reads < kMaxFailedReads) return false;
    is_skipped |= end == ReadEnd::busy && change.kind == ChangeKind::read;
    return true;
  });
  return is_skipped;
}

void PathTable::order_scan(const std::string& directory, const std::string& moved_from) {
  scans_[directory] = ++env_.last_change;
  env_.emit(ScanSubtree{folder_, directory, moved_from, env_.last_change});
}

bool PathTable::is_being_scanned(std::string_view path) const {
  for (; !scans_.empty() && !path.empty(); path = parent_path(path)) {
    if (scans_.contains(std::string(path))) return true;
  }
  return false;
}

bool PathTable::may_find_deletions(const std::string& directory) const {
  const auto scan = scans_.lower_bound(directory + '/');
  if (is_being_scanned(directory) || (scan != scans_.end() && is_below(scan->first, directory)) ||
      may_have_lost_events(directory))
    return true;
  const auto is_removing = [this](const std::string& path) { return claims_.at(path).is_removing; };
  return removing_ > 0 && std::ranges::any_of(claimed_below(directory), is_removing);
}

void PathTable::on(const ScansChanged& event) {
  are_scans_running_ = event.are_running;
  if (event.are_running) return;
  std::erase_if(scans_, [&](const auto& scan) {
    const auto& [directory, upto] = scan;
    if (upto > event.ordered_upto) return false;
    changes_.finish(directory,
                    [last = upto](ChangeTicket ticket, Change&) { return ticket <= last; });
    if (directory.empty() && !collapsed_upto_) changes_.end_overflow();
    return true;
  });
}

// The Debouncer enters a loss of events as a large change of the directory.
bool PathTable::may_have_lost_events(std::string_view path) const {
  const auto& large = changes_.of(ChangeSize::large);
  while (!path.empty() && !large.empty()) {
    path = parent_path(path);
    if (large.contains(changes_.first_ticket(path))) return true;
  }
  return changes_.has_overflowed();
}

// Makes the path's read due now, even if it was delayed as a temporary, unclosed or growing file.
void PathTable::expedite(std::string_view path) {
  const auto at = waiting_.find(path);
  if (at == waiting_.end() || at->second.is_expedited) return;
  PendingRead& read = at->second;
  read.is_expedited = true;
  if (read.due_ms <= env_.now.mono_ms) return;
  dequeue(read);
  read.due_ms = env_.now.mono_ms;
  read.delay = Delay::none;
  enqueue(read);
}

Obstacle::Kind PathTable::flush(ClientRole role, ChangeTicket upto, const std::string& path) {
  for (const ChangeSize size : kChangeSizes) {
    std::size_t count = 0;
    for (const auto& [ticket, change] : changes_.of(size)) {
      if (!waits_for(role, size) || ticket > upto || ++count > kExpeditedAtOnce) break;
      expedite(change.path);
    }
  }
  if (path.empty()) return changes_.obstacle(role, upto, env_.now.mono_ms).kind;
  if (!changes_.concerns(path, upto) && !changes_.has_overflowed()) return Obstacle::Kind::none;
  expedite(path);
  return Obstacle::Kind::awaited;
}

std::optional<PathReason> PathTable::why_unread(const std::string& path) const {
  if (step_of(path) == Step::publishing && !claims_.at(claims_.at(path).owner).is_removing)
    return PathReason::making_delta;
  const PendingRead* read = read_at(path) ? read_at(path) : waiting(path);
  if (read && read->busy_reads > 0) return std::nullopt;  // the caller checks if it is still open
  return read && read->request.closed ? std::optional(PathReason::not_read_yet) : std::nullopt;
}

void PathTable::expedite_below(const std::string& directory) {
  for (const auto& [path, read] : waiting_) {
    if ((read.delay != Delay::none || read.busy_reads > 0) && is_at_or_below(path, directory))
      expedite(path);
  }
}

// A file that stays open does not block this for ever. It counts as read after one attempt, because
// the next attempt gets a ticket above `upto`.
bool PathTable::has_read_everything(ChangeTicket upto, const std::string& directory) const {
  const auto matters = [&](const std::string& path) {
    return is_at_or_below(path, directory) || is_below(directory, path);
  };
  const auto is_old = [&](const PendingRead* read) {
    return read && read->ticket <= upto && matters(read->request.path);
  };
  return !collapsed_upto_ &&
         std::ranges::none_of(scans_, [&](const auto& scan) { return matters(scan.first); }) &&
         std::ranges::none_of(queue_, [&](const auto& slot) { return is_old(slot.second); }) &&
         std::ranges::none_of(claims_,
                              [&](const auto& at) { return is_old(at.second.read.get()); });
}

}  // namespace syncline::core
