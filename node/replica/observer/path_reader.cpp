#include "node/replica/observer/path_reader.h"

#include "node/replica/observer/inheritance.h"
#include "protocol/access_rule.h"
#include "protocol/rule.h"

namespace syncline::core {

using ReadEnd = PathTable::ReadEnd;

// How long files wait for an access rule that is open for writing. The rule's next read ends the
// wait, at most a second later.
constexpr std::uint64_t kOpenRuleTimeoutMs = 6'000;

void PathReader::on(const PathsChanged& event) {
  const ClockReading now{folder_.ledger.clock.now(), folder_.env.now.wall_ms};
  folder_.table.begin_report(event.reported.value_or(now));
  debouncer.on(event.events);
  for (const WatchEvent& each : event.events) vanished_rules_.on(each);
}

void PathReader::tick() {
  folder_.table.tick();
  observer_.first_scan.tick();
  first_contact_.tick();
  old_files.tick();
  vanished_rules_.tick();
}

void PathReader::start_reads() {
  debouncer.order_scans();
  pacer_.begin_step();
  free_directory_.reset();
  if (observer_.first_scan.is_preparing()) return;
  if (folder_.is_syncing()) {
    postponed_.clear();
    for (const Priority priority : kPriorities) start_reads(priority);
    if (awaited_rules_.empty()) return;
    for (const std::string& rule : std::exchange(awaited_rules_, {})) promote(rule);
  } else {
    promote(std::string(kRootPath));  // so that the scan of an empty folder ends
    if (folder_.stage == FolderScope::Stage::awaits_rules) {
      postponed_.erase(std::string(kIgnoreFile));
      promote(std::string(kIgnoreFile));
    }
  }
  start_reads(Priority::awaited);
}

// Gives the path's waiting read the highest priority, if it is due or only debounced.
void PathReader::promote(const std::string& path) {
  const PendingRead* read = folder_.table.waiting(path);
  if (read && (read->due_ms <= folder_.now_ms() || read->is_of_directory_attributes) &&
      read->cause != ReadCause::visitor)
    folder_.table.mark({read->request, ReadCause::visitor});
}

// True if the file may have been written after an access rule above it, or a chmod of a directory
// above it, that is not published yet.
// A rule that stays open, or that changes again and again, does not hold files back for ever.
bool PathReader::awaits_access_rule(const PendingRead& read) {
  const ReadRequest& request = read.request;
  if (request.directory || request.missing || request.only_attributes ||
      request.path == kRootPath || free_directory_ == parent_path(request.path) ||
      is_access_rule(request.path))
    return false;
  bool has_read = false;
  const auto comes_first = [&](const PendingRead& rule) {
    has_read = true;
    const bool may_close =
        RULE(file_waits_for_open_rule, folder_.now_ms() < rule.since_ms + kOpenRuleTimeoutMs);
    return (rule.busy_reads == 0 || may_close) && !rule.request.missing &&
           !rule.request.only_attributes && !rule.request.directory &&
           rule.since_ms <= std::max(read.due_ms, read.renewed_ms);
  };
  const auto is_earlier_chmod = [&](const PendingRead* directory) {
    if (!directory || !directory->is_of_directory_attributes || directory->request.missing)
      return false;
    has_read = true;
    return RULE(file_is_read_after_chmod_above,
                directory->since_ms <= std::max(read.due_ms, read.renewed_ms));
  };
  const PathTable& table = folder_.table;
  std::string rule;
  for (std::string_view above = request.path; rule.empty() && !above.empty();) {
    above = parent_path(above);
    rule = table.find_rule_read_in(above, comes_first);
    const std::string directory(above.empty() ? kRootPath : above);
    if (is_earlier_chmod(table.waiting(directory)) || is_earlier_chmod(table.read_at(directory)))
      rule = directory;
  }
  if (!has_read) free_directory_ = parent_path(request.path);
  if (rule.empty()) return false;
  awaited_rules_.insert(std::move(rule));
  return true;
}

// True if all that the watcher has reported is a deletion that the index has already, as after each
// deletion that this node applies. A move out of the folder is reported late, even after the event
// of a new file with that name. Such a file has merged its read, or is in the index, or a problem.
bool PathReader::is_known_deletion(const PendingRead& read) const {
  const ReadRequest& request = read.request;
  if (!request.missing || request.directory || read.cause != ReadCause::watcher ||
      RULE(merged_deletion_is_read, read.is_merged) || folder_.problems.has_problem(request.path))
    return false;
  const PathEntry& entry = folder_.peek(request.path);
  return has_tombstone(entry) && !is_on_disk(entry);
}

std::vector<Observation> PathReader::begin_known_deletions() {
  constexpr std::size_t kMaxPerTick = 512;  // twice as many as can be applied meanwhile
  std::vector<Observation> results;
  PathTable::Cursor cursor;
  while (results.size() < kMaxPerTick && folder_.is_syncing()) {
    const PendingRead* read = folder_.table.next_read(Priority::bulk, cursor);
    if (!read || !RULE(applied_deletions_are_not_read, is_known_deletion(*read))) break;
    Observation absent = observation_of(read->request.path);
    if (folder_.table.begin_read(absent.path, Priority::bulk)) results.push_back(std::move(absent));
  }
  return results;
}

void PathReader::start_reads(Priority priority) {
  PathTable& table = folder_.table;
  std::vector<ReadOrder> batch;
  const auto send = [&] {
    if (!batch.empty()) folder_.env.emit(ReadPaths{folder_.id, priority, std::exchange(batch, {})});
  };
  PathTable::Cursor cursor;
  while (const PendingRead* read = table.next_read(priority, cursor)) {
    const std::string path = read->request.path;
    if (postponed_.contains(path)) continue;
    if (RULE(file_is_read_after_its_rule, folder_.is_syncing() && awaits_access_rule(*read))) {
      ++cursor.passed_over;
      continue;
    }
    const BurstPacer::Verdict verdict = pacer_.decide(priority, *read);
    if (verdict == BurstPacer::Verdict::wait) break;
    if (verdict == BurstPacer::Verdict::skip) ++cursor.passed_over;
    if (verdict == BurstPacer::Verdict::join_burst) table.pace(path);
    if (verdict != BurstPacer::Verdict::start) continue;
    const bool is_alone = is_large(read->request) || priority == Priority::awaited;
    if (!table.begin_read(path, priority)) continue;
    // Uploads may come to wait for a rule, so its job must not queue behind bulk work.
    if (is_access_rule(path)) {
      on_turn(path);
      continue;
    }
    if (is_alone) send();
    batch.push_back(order_for(path));
    if (is_alone || batch.size() == folder_.env.options.queues.reads_per_batch) send();
  }
  send();
}

// The read gets the highest priority, because it already blocks all jobs below its directory.
void PathReader::on_turn(const std::string& path) {
  folder_.env.emit(ReadPaths{folder_.id, Priority::awaited, {order_for(path)}});
}

ReadOrder PathReader::order_for(const std::string& path) const {
  const PendingRead& read = *folder_.table.read_at(path);
  const std::string& old_name = read.request.moved_from;
  return {read.request, disk_state(folder_.peek(old_name.empty() ? path : old_name)),
          read.cause == ReadCause::watcher};
}

// True if the result must not reach the index, and the path has to be read again.
bool PathReader::is_stale_result(const PendingRead& read, const Observation& seen) const {
  if (seen.state != Seen::present && seen.state != Seen::unchanged && seen.state != Seen::absent)
    return false;
  // The read expected the directory to stay, so jobs below it were allowed to run at the same time.
  // If it found the directory gone or replaced, one of those jobs may have created it again since.
  // So the read is repeated, with the whole subtree locked.
  const DiskState known = disk_state(folder_.peek(seen.path));
  const bool is_same_directory = seen.disk.content.kind == Kind::directory &&
                                 known.content.kind == Kind::directory &&
                                 known.fingerprint.inode == seen.disk.fingerprint.inode;
  if (RULE(lost_directory_is_read_alone, !read.claims_subtree && !is_same_directory)) return true;
  // If only a change of attributes was reported, the read keeps the file's known hash. But a write
  // that was reported during the read may have caused the new ctime. If the index stored that ctime
  // with the old hash, the job that applies a peer's version would take the file for unchanged, and
  // overwrite the write.
  const PendingRead* next = folder_.table.waiting(seen.path);
  return read.request.only_attributes && next && next->request.force && seen.read_bytes == 0 &&
         seen.disk.content.kind == Kind::file;
}

// True if the result would publish something that the cluster's ignore rules may exclude.
bool PathReader::is_too_early(const Observation& seen) const {
  if (folder_.is_syncing() || seen.state != Seen::present || seen.path == kRootPath) return false;
  if (seen.path == kIgnoreFile && folder_.stage == FolderScope::Stage::awaits_rules) return false;
  return seen.disk.content != disk_state(folder_.peek(seen.path)).content;
}

// A rule can exclude a file, but not the directory that has or had the same name.
static bool is_ignored_file(const FolderScope& folder, const ReadRequest& request) {
  return folder.policy.ignores(request.path, Kind::file) && !request.directory &&
         disk_kind(folder.peek(request.path)) != Kind::directory;
}

void PathReader::on(const Observed& event) {
  const Observation& seen = event.observation;
  PathTable& table = folder_.table;
  const PendingRead& read = *table.read_at(seen.path);
  const ReadRequest request = read.request;
  // The read has kept the known hash, but the event of a write may have been lost. With the new
  // ctime in the index, no scan would find that write. The mark makes this result count as stale.
  if (RULE(lost_events_force_a_hash,
           request.only_attributes && seen.state == Seen::present && seen.read_bytes == 0 &&
               seen.disk.content.kind == Kind::file && table.may_have_lost_events(seen.path)))
    table.mark(seen.path);
  ReadEnd end = ReadEnd::done;
  if (is_stale_result(read, seen) || !observer_.first_scan.prepare_for(seen)) {
    end = ReadEnd::stale;
  } else if (is_too_early(seen)) {
    end = ReadEnd::stale;
    postponed_.insert(seen.path);
  } else if (RULE(ignored_open_file_is_not_awaited,
                  seen.state == Seen::busy && is_ignored_file(folder_, request))) {
    // A log is never closed, so its read would be repeated, and reported as overdue, for ever.
    observer_.observe(seen);
  } else if (seen.state == Seen::busy) {
    end = ReadEnd::busy;
    // After a power loss, the Observer must remember that this file is unread. Its next read may
    // come after the recovery has ended, and may still find it incomplete.
    if (read.is_of_scan && folder_.recovering) observer_.observe(seen);
  } else if (event.unverified) {
    observer_.observe_unverified(seen);
  } else if (const auto due_ms = vanished_rules_.postponement(seen)) {
    return table.postpone_read(seen.path, *due_ms);
  } else if (seen.state != Seen::unchanged || !request.whole || read.cause != ReadCause::watcher) {
    // The condition leaves out the watcher's report of a file that this node has just put in place.
    publish(seen);
  }
  const bool is_skipped = !observer_.is_publishing(seen.path) && table.end_read(seen, end);
  debouncer.on_read(request, seen, is_skipped);
}

void PathReader::publish(const Observation& found) {
  std::optional<Observation> completed;
  if (found.state == Seen::present) {
    Content content = completed_content(folder_, observer_.crash, observer_.first_scan, found);
    // An attribute that this disk cannot store is taken from the earlier version, so that its
    // absence is not published as a change.
    if (RULE(read_inherits_attributes, content != found.disk.content))
      completed.emplace(found).disk.content = std::move(content);
  } else if (is_access_rule(found.path) && vanished_rules_.has_lost_directory(found.path)) {
    completed.emplace(found).is_directory_gone = true;
  }
  const Observation& seen = completed ? *completed : found;
  if (old_files.withholds(seen)) return;
  observer_.observe(seen);
  // Both paths of a renamed file go out in one message, so that the peers can move their file. But
  // an access rule is read first, and the files beside its old name need it until they have moved.
  if (!observer_.proves_vacated(seen) || is_access_rule(seen.vacated)) return;
  Observation vacancy = observation_of(seen.vacated);
  vacancy.removed_ms = seen.removed_ms;
  observer_.observe(vacancy);
}

void PathReader::discard(const Observation& seen) {
  folder_.table.end_read(seen, ReadEnd::discarded);
}

}  // namespace syncline::core
