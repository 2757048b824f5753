#include "node/replica/observer/path_reader.h"

#include "node/replica/observer/inheritance.h"
#include "protocol/rule.h"

namespace syncline::core {

// A new upload is queued behind all versions that a peer has yet to receive. So background reads
// pause while more versions than this are unacknowledged. The limit for scans is higher, because a
// scan may find files that users need.
constexpr std::uint64_t kMaxLagForAttributes = 128, kMaxLagForScans = 1024;
// Even while a peer lags, some background reads start at this interval, so that a slow peer cannot
// stop them altogether.
constexpr std::uint64_t kBackgroundPauseMs = 25;
// A directory counts as new for this long, unless it gets a second version; see BurstAllowance.
constexpr std::uint64_t kNewDirectoryMs = 5'000;

using ReadEnd = PathTable::ReadEnd;

static bool is_large(const ReadRequest& request) {
  return size_of_change(request.file_bytes.value_or(0)) == ChangeSize::large;
}

void PathReader::on(const PathsChanged& event) {
  folder_.table.begin_report(folder_.ledger.clock.now());
  debouncer.on(event.events);
}

void PathReader::start_reads() {
  debouncer.order_scans();
  retry_ms_ = kNever;
  for (const Priority priority : kPriorities) start_reads(priority);
}

// True if the read would add to a burst of file contents that the peers have not acknowledged yet
// (see PushWindow). Only small files count, because only their bytes are sent with the version. A
// known file that was renamed sends no bytes at all.
bool PathReader::is_paced(const ReadRequest& request) const {
  const bool is_written = request.closed || request.whole || request.file;
  return is_written && !request.only_attributes && !request.missing && !request.directory &&
         !is_large(request) && request.moved_from.empty() &&
         sender_.window().is_full_for(folder_.id, request.path);
}

// True if the read is of a mass deletion, and an earlier upload still waits for a worker. The queue
// keeps the order only within one priority.
static bool would_overtake_upload(const PathTable& table, const PendingRead& read) {
  if (read.deletion != Deletion::mass || read.priority != Priority::bulk) return false;
  PathTable::Cursor cursor;
  const PendingRead* upload = table.next_read(Priority::ordinary, cursor);
  return RULE(mass_deletion_waits_for_uploads, upload && upload->ticket < read.ticket);
}

bool PathReader::may_overtake(const ReadRequest& request) {
  const auto& directory = folder_.peek(parent_of(request.path)).live;
  const bool is_new =
      !directory || (directory->context.empty() &&
                     folder_.env.now.wall_ms < directory->hlc.ms() + kNewDirectoryMs);
  return allowance_.take(request.path, is_new, push_cost(request.file_bytes.value_or(0)),
                         sender_.window().round());
}

bool PathReader::must_wait_for_peers(Priority priority, const ReadRequest& request) const {
  if (priority == Priority::awaited || !folder_.scanned) return false;
  if (priority >= Priority::bulk && is_paced(request)) return true;
  // Publishing a large file sends only its version. The peers fetch the bytes at their own pace.
  if (priority == Priority::ordinary && is_large(request)) return false;
  if (sender_.is_ahead(folder_.now_ms())) return true;
  return priority == Priority::background && folder_.now_ms() < background_due_ms_ &&
         sender_.unconfirmed_versions() >
             (request.only_attributes ? kMaxLagForAttributes : kMaxLagForScans);
}

void PathReader::start_reads(Priority priority) {
  PathTable& table = folder_.table;
  std::vector<ReadOrder> batch;
  const auto send = [&] {
    if (!batch.empty()) folder_.env.emit(ReadPaths{folder_.id, priority, std::exchange(batch, {})});
  };
  bool has_begun = false;
  PathTable::Cursor cursor;
  while (const PendingRead* read = table.next_read(priority, cursor)) {
    const std::string path = read->request.path;
    if (priority == Priority::bulk) allowance_.on_burst_waits(path);
    if (!table.has_capacity(priority, *read)) {
      if (priority >= Priority::bulk || !is_large(read->request)) break;
      ++cursor.passed_over;  // a smaller upload may still fit
      continue;
    }
    // Files arrive faster than a peer accepts them. They wait unread at a lower priority, so that
    // uploads to other directories can overtake them. This comes after the check for capacity, or
    // an upload would be charged to its allowance again at every attempt.
    if (RULE(burst_is_paced, priority == Priority::ordinary && is_paced(read->request)) &&
        !RULE(upload_overtakes_burst_beside_it, may_overtake(read->request))) {
      table.pace(path);
      continue;
    }
    if (must_wait_for_peers(priority, read->request) || would_overtake_upload(table, *read)) {
      retry_ms_ = folder_.now_ms() + kBackgroundPauseMs;
      break;
    }
    const bool is_alone = is_large(read->request) || priority == Priority::awaited;
    has_begun = true;
    if (!table.begin_read(path, priority)) continue;
    if (is_alone) send();
    batch.push_back(order_for(path));
    if (is_alone || batch.size() == folder_.env.options.queues.reads_per_batch) send();
  }
  send();
  if (has_begun && priority == Priority::background)
    background_due_ms_ = folder_.now_ms() + kBackgroundPauseMs;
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
  if (is_stale_result(read, seen)) {
    end = ReadEnd::stale;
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
  }
  const Observation& seen = completed ? *completed : found;
  observer_.observe(seen);
  // Both paths of a renamed file go out in one message, so that the peers can move their file.
  if (!observer_.proves_vacated(seen)) return;
  Observation vacancy = observation_of(seen.vacated);
  vacancy.removed_ms = seen.removed_ms;
  observer_.observe(vacancy);
}

void PathReader::discard(const Observation& seen) {
  folder_.table.end_read(seen, ReadEnd::discarded);
}

}  // namespace syncline::core
