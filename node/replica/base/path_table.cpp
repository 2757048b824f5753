// The part of PathTable that queues reads. Its claims on paths are in path_table_claims.cpp, and
// its flushes in path_table_flush.cpp.
#include "node/replica/base/path_table.h"

#include "node/replica/base/entries.h"
#include "node/replica/base/tasks.h"
#include "protocol/access_rule.h"
#include "protocol/check.h"
#include "protocol/rule.h"
#include "protocol/subtree.h"

namespace syncline::core {

PathTable::PathTable(Env& env, FolderId folder)
    : env_(env), folder_(folder), limits_(env.options.queues), changes_(SIZE_MAX) {}

Kind PathTable::known_kind(std::string_view path) const {
  const PathEntry* entry = env_.index.peek(folder_, path);
  return entry ? disk_kind(*entry) : Kind::deleted;
}

const PendingRead* PathTable::waiting(std::string_view path) const {
  const auto found = waiting_.find(path);
  return found == waiting_.end() ? nullptr : &found->second;
}

void PathTable::mark(PendingRead read) {
  read.due_ms = std::max(read.due_ms, env_.now.mono_ms);
  read.is_of_scan = read.cause == ReadCause::scan;
  if (read.cause == ReadCause::watcher) {
    read.reported = last_report_;
    read.reported.is_removal = read.request.missing;
  }
  if (read.request.only_attributes) read.reported.of_data = {};
  const auto [at, is_new] = waiting_.try_emplace(read.request.path);
  PendingRead& kept = at->second;
  scan_backlog_ += read.is_of_scan && !kept.is_of_scan;
  if (is_new) {
    kept = std::move(read);
    kept.ticket = ++env_.last_change;
    kept.since_ms = env_.now.mono_ms;
  } else {
    dequeue(kept);
    merge(kept, std::move(read));
  }
  enqueue(kept);
  // The reads of scans do not count, because a further scan would only bring them back.
  const std::size_t limit = limits_.waiting_paths + scan_backlog_;
  if (kept.is_of_scan || waiting_.size() <= limit) return;
  // After a crash, each interrupted apply asks for a read until it gets one, and a scan reads no
  // unchanged file. So those reads must all fit, or they would displace each other for ever.
  if (RULE(retries_fit_into_a_full_table,
           kept.cause == ReadCause::retry && waiting_.size() <= limit + Budget::kMaxTasks))
    return;
  collapse();
}

void PathTable::mark(const std::string& path, ReadCause cause) {
  ReadRequest request{.path = path.empty() ? std::string(kRootPath) : path, .force = true};
  const PendingRead* earlier = waiting(path);
  const PathEntry* entry = env_.index.peek(folder_, path);
  if (entry && !(earlier && earlier->request.file_bytes)) {
    if (entry->live) request.file_bytes = entry->live->content.size;
    if (entry->disk) request.file_bytes = entry->disk->state.content.size;
  }
  mark({std::move(request), cause});
}

// True if the watcher has reported that a path is gone which the peers have. The old name of a
// renamed file does not count, because it has to wait for the new name.
bool PathTable::is_deletion(const PendingRead& read) const {
  return read.reported.is_removal && known_kind(read.request.path) != Kind::deleted &&
         !read_of_new_name(read);
}

PathTable::Slot PathTable::slot_of(const PendingRead& read) {
  // The reads that wait for an access rule could use up every pass before it reaches the rule. So
  // an awaited rule comes first, ordered by depth, because its directory may wait for an outer one.
  const std::string& path = read.request.path;
  if (RULE(awaited_rule_is_read_first,
           read.priority == Priority::awaited && is_access_rule(path) && !read.request.missing))
    return {read.priority, static_cast<std::uint64_t>(std::ranges::count(path, '/')), read.ticket};
  // Many deletions get bulk priority, so that an upload overtakes them. But they send no bytes, so
  // they come before the bursts of that priority, which may wait for the peers for minutes.
  const bool comes_first = read.priority == Priority::bulk && read.group.starts_with('D');
  return {read.priority, comes_first ? 0 : read.due_ms, read.ticket};
}

std::string PathTable::group_of(char kind, std::string_view path) const {
  const std::string_view directory = parent_path(path);
  const PendingRead* above = waiting(directory);
  std::string group(1, kind);
  group += above && !above->group.empty() ? std::string_view(above->group).substr(1) : directory;
  return group;
}

std::size_t PathTable::deletions_beside(std::string_view path) const {
  const auto group = groups_.find(group_of('D', path));
  return group == groups_.end() ? 0 : group->second;
}

// Gives the read its priority, and enters it in the queue.
//
// A *group* is the small files, the large files or the deletions of one directory. A directory that
// has not been read yet is part of its parent's group, so that an unpacked tarball is one group. An
// ordinary upload is among the first of its group, and so overtakes the reads in *crowded* groups,
// which get bulk priority.
void PathTable::enqueue(PendingRead& read) {
  const ReadRequest& request = read.request;
  bool is_crowded = false;
  if (read.busy_reads == 0 && priority_of(read, false) != Priority::background) {
    char kind = is_large(request) ? 'L' : 'S';
    if (RULE(deletion_overtakes_burst, is_deletion(read))) kind = 'D';
    read.group = group_of(kind, request.path);
    is_crowded = ++groups_[read.group] > limits_.burst_reads;
  }
  // The old name of a renamed file waits for the new name. If that is in a burst, the old name
  // joins the burst, so that it does not clog the queue of ordinary uploads.
  if (const PendingRead* renamed = read_of_new_name(read))
    is_crowded |= renamed->priority == Priority::bulk;
  if (read.busy_reads == 0 && !request.moved_from.empty())
    renames_.emplace(request.moved_from, request.path);
  read.priority = priority_of(read, is_crowded);
  queue_.emplace(slot_of(read), &read);
}

void PathTable::dequeue(PendingRead& read) {
  const std::size_t erased = queue_.erase(slot_of(read));
  CHECK(erased == 1, read.request.path);
  if (read.busy_reads == 0 && !read.request.moved_from.empty())
    renames_.erase(std::pair(read.request.moved_from, read.request.path));
  if (read.group.empty()) return;
  if (const auto group = groups_.find(read.group); --group->second == 0) groups_.erase(group);
  read.group.clear();
}

PendingRead PathTable::take(Waiting::iterator at) {
  dequeue(at->second);
  return std::move(waiting_.extract(at).mapped());
}

// Queues a read again that has already run, merged with any later request for its path.
void PathTable::put_back(PendingRead read) {
  if (const auto later = waiting_.find(read.request.path); later != waiting_.end()) {
    scan_backlog_ -= read.is_of_scan && later->second.is_of_scan;
    read.ticket = std::min(read.ticket, later->second.ticket);
    merge(read, take(later));
  }
  std::string path = read.request.path;
  enqueue(waiting_.emplace(std::move(path), std::move(read)).first->second);
}

void PathTable::leave_to_scan(const std::string& path) {
  const auto at = waiting_.find(path);
  if (at != waiting_.end() && at->second.callbacks.empty()) scan_backlog_ -= take(at).is_of_scan;
}

// Bounds the table's memory by replacing the waiting reads with one scan of the whole folder. That
// takes several ticks. No read starts meanwhile, because that of its directory or of its access
// rule may have been dropped already.
void PathTable::collapse() {
  if (collapsed_upto_) return;
  collapsed_upto_.emplace();
  for (const ChangeSize size : kChangeSizes) changes_.overflow(size);
  tick();
}

void PathTable::tick() {
  if (!collapsed_upto_) return;
  std::size_t visited = 0;
  for (auto next = waiting_.upper_bound(*collapsed_upto_); next != waiting_.end();) {
    if (++visited > limits_.collapsed_at_once) return;
    const auto at = next++;
    collapsed_upto_ = at->first;
    if (!at->second.callbacks.empty() || at->second.is_of_scan) continue;
    // A running job may enter a file in the index that has been deleted meanwhile. If the scan
    // passes before the job ends, it finds nothing missing, so the read has to stay.
    if (RULE(overflow_keeps_reads_of_claimed_paths, !claimed_below(at->first).empty())) continue;
    changes_.finish(at->first, [](ChangeTicket, Change&) { return true; });
    take(at);
  }
  collapsed_upto_.reset();
  changes_ = ChangeQueue<Change>(SIZE_MAX);
  for (const ChangeSize size : kChangeSizes) changes_.overflow(size);
  add_change("", ChangeSize::large, ChangeKind::scan);  // dates what the scan finds
  scans_.clear();
  order_scan("", "");
}

void PathTable::pace(const std::string& path) {
  PendingRead& read = waiting_.at(path);
  dequeue(read);
  read.is_paced = true;
  enqueue(read);
  changes_.make_burst(path);
}

std::string PathTable::find_rule_read_in(
    std::string_view directory, const std::function<bool(const PendingRead&)>& test) const {
  const auto find_in = [&](const auto& paths, const auto& read_of) {
    const auto holds = [&](const std::string& rule) {
      const PendingRead* read = read_of(rule);
      return read && test(*read);
    };
    const auto name_after = [&](const std::string& rule) -> std::optional<std::string> {
      const auto next = paths.upper_bound(rule);
      if (next == paths.end() || !is_below(next->first, directory)) return std::nullopt;
      return next->first.substr(rule.rfind('/') + 1);
    };
    return find_access_rule_in(directory, holds, name_after);
  };
  std::string rule = find_in(claims_, std::bind_front(&PathTable::read_at, this));
  return rule.empty() ? find_in(waiting_, std::bind_front(&PathTable::waiting, this)) : rule;
}

std::vector<const PendingRead*> PathTable::reads_below(const std::string& directory) const {
  std::vector<const PendingRead*> reads;
  for (const std::string& path : claimed_below(directory)) {
    if (const auto& read = claims_.at(path).read) reads.push_back(read.get());
  }
  if (const PendingRead* own = waiting(directory)) reads.push_back(own);
  for (auto at = waiting_.lower_bound(directory + '/');
       at != waiting_.end() && is_below(at->first, directory); ++at)
    reads.push_back(&at->second);
  return reads;
}

ReportTime PathTable::report_time(const std::string& path) const {
  ReportTime time;
  for (const PendingRead* read : {read_at(path), waiting(path)}) {
    if (read) time.merge(read->reported);
  }
  const auto add_change_of = [&](std::string_view at) {
    if (const ChangeTicket last = changes_.last_ticket(at); last != 0)
      time.merge(changes_.of(changes_.size_of(last)).at(last).goal.reported);
  };
  for (std::string_view at = path; !at.empty(); at = parent_path(at)) add_change_of(at);
  // A change of the whole folder is a loss of events, which only says by when things had happened.
  if (time.of_data == Hlc{}) add_change_of("");
  return time;
}

// Returns the waiting read of the outermost new directory above `read`, or else `read` itself. If a
// file were published before its directory, the peers would create that with the default mode.
const PendingRead& PathTable::first_new_directory(const PendingRead& read) const {
  const PendingRead* first = &read;
  for (auto above = parent_path(read.request.path); !above.empty(); above = parent_path(above)) {
    const PendingRead* other = waiting(above);
    if (other && other->busy_reads == 0 && !other->request.missing &&
        known_kind(above) != Kind::directory)
      first = other;
  }
  return *first;
}

// Returns null unless `read` is of the old name of a renamed file whose new name is still waiting.
const PendingRead* PathTable::read_of_new_name(const PendingRead& read) const {
  if (!read.request.missing || renames_.empty()) return nullptr;
  const auto at = renames_.lower_bound(std::pair(read.request.path, std::string()));
  return at != renames_.end() && at->first == read.request.path ? waiting(at->second) : nullptr;
}

// If a scan has found no directory at a path, its read deletes everything below that path. Returns
// the waiting read of a file that has moved away from there, which must come first, or null.
const PendingRead* PathTable::read_of_moved_child(const PendingRead& read) const {
  const ReadRequest& request = read.request;
  if (renames_.empty() || read.cause != ReadCause::scan || (request.directory && !request.missing))
    return nullptr;
  const auto at = renames_.lower_bound(std::pair(request.path + '/', std::string()));
  const bool has_moved_child = at != renames_.end() && is_below(at->first, request.path);
  return RULE(moved_child_is_read_first, has_moved_child) ? waiting(at->second) : nullptr;
}

std::string_view PathTable::usable_old_name(const ReadRequest& request) const {
  const bool is_usable = !request.moved_from.empty() &&
                         known_kind(request.moved_from) != Kind::deleted &&
                         known_kind(request.path) == Kind::deleted;
  return is_usable ? request.moved_from : std::string_view();
}

const PendingRead* PathTable::next_read(Priority priority, Cursor& cursor) const {
  if (collapsed_upto_) return nullptr;
  for (auto at = queue_.upper_bound(cursor.after.value_or(Slot{priority}));
       at != queue_.end() && at->first.priority == priority &&
       at->first.due_ms <= env_.now.mono_ms && cursor.passed_over < limits_.passed_over;
       ++at, ++cursor.passed_over) {
    cursor.after = at->first;
    const PendingRead* read = &first_new_directory(*at->second);
    // Peers can move their copy of a renamed file only while its old name has not been deleted.
    if (const PendingRead* renamed = read_of_new_name(*read)) {
      // Late in a pass, the old name gives its turn to the new name. Otherwise old names could
      // use up every pass, and the new names that they wait for would never be reached.
      if (!RULE(old_name_gives_its_turn, cursor.passed_over >= limits_.passed_over / 2)) continue;
      read = &first_new_directory(*renamed);
    } else if (const PendingRead* child = read_of_moved_child(*read)) {
      read = &first_new_directory(*child);
    }
    if (!blocker_of(read->request.path, usable_old_name(read->request))) return read;
  }
  return nullptr;
}

std::vector<LongWait> PathTable::long_waits(std::uint64_t before_ms) const {
  constexpr std::size_t kMaxInspected = 1024;  // bounds the cost; `status` calls this every second
  std::vector<LongWait> waits;
  std::size_t inspected = 0;
  for (auto at = queue_.lower_bound({Priority::ordinary});
       at != queue_.end() && at->first.priority <= Priority::bulk; ++at) {
    if (++inspected > kMaxInspected || waits.size() == LongWait::kMaxListed) break;
    const PendingRead& read = *at->second;
    const bool is_open = read.busy_reads > 0;
    const std::uint64_t since_ms = is_open ? read.since_ms : read.due_ms;
    if (since_ms <= before_ms) waits.push_back({read.request.path, since_ms, is_open});
  }
  return waits;
}

std::size_t PathTable::scan_backlog() const {
  return scan_backlog_ + (RULE(removal_pauses_scans, removing_ > 0) ? limits_.scan_backlog : 0);
}

std::uint64_t PathTable::scan_backlog_bytes() const {
  std::uint64_t bytes = 0;
  const auto add = [&bytes](const PendingRead* read) {
    if (read && read->is_of_scan && !read->request.only_attributes &&
        read->request.moved_from.empty())
      bytes += read->request.file_bytes.value_or(0);
  };
  for (const auto& [path, claim] : claims_) add(claim.read.get());
  // A second scan also asks for the file that is being read, but will find it unchanged.
  for (const auto& [path, read] : waiting_) {
    if (!read_at(path)) add(&read);
  }
  return bytes;
}

std::uint64_t PathTable::next_tick_ms() const {
  if (collapsed_upto_) return 0;
  std::uint64_t due_ms = kNever;
  for (const Priority priority : kPriorities) {
    const auto next = queue_.lower_bound({priority, env_.ticked_ms + 1});
    if (next != queue_.end() && next->first.priority == priority)
      due_ms = std::min(due_ms, next->first.due_ms);
  }
  return due_ms;
}

}  // namespace syncline::core
