#include "node/replica/observer/debouncer.h"

#include "node/replica/base/access_rules.h"
#include "protocol/rule.h"
#include "protocol/subtree.h"

namespace syncline::core {

namespace {

using ChangeKind = PathTable::ChangeKind;
using EventKind = WatchEvent::Kind;

// The delay before reading a file that was created or modified, but not closed. Such a file may
// still have a writer, or be a hard link or the result of truncate(), for which no close follows.
// Without file leases a read cannot detect a writer, so the delay is longer.
constexpr std::uint64_t kUnclosedMs = 50, kUnclosedWithoutLeaseMs = 2'000;
constexpr std::uint64_t kAttributesMs = 20;  // `cp -p` sets the mode and the times in several calls
// Directories and temporary files are read once they have had no event for kQuietMs, but after
// kMaxDebounceMs at the latest. So 10,000 uploads make only one version of their directory.
constexpr std::uint64_t kQuietMs = 500, kMaxDebounceMs = 5'000;
// How long growing_file() reports a file after its last change. A file that stays open for longer
// is probably a log file, and not an upload between two chunks.
constexpr std::uint64_t kGrowingRememberedMs = 5'000;
constexpr std::size_t kMaxGrowingFiles = 256;

// Recognises hidden names with a second dot, such as ".a.jpg.x7Uq2c". rsync and other programs
// write to such a name and then rename it.
bool is_temporary(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  return name.starts_with('.') && name.find('.', 1) != std::string_view::npos;
}

ReadBackoff::TimePoint time_point_of(std::uint64_t ms) {
  return ReadBackoff::TimePoint(std::chrono::milliseconds(ms));
}

ChangeSize size_of_event(const WatchEvent& event) {
  return size_of_change(event.file_bytes.value_or(0));
}

ReadRequest request_for(const WatchEvent& event) {
  const bool closed = event.kind == EventKind::closed_write;
  // A close does not prove a write, because touch(1) also opens a file for writing. But a write
  // through mmap() causes no other event either, so a closed file is always hashed (`force`).
  const bool modified = event.kind == EventKind::modified || (closed && !event.writes_reported);
  // A file that was found by listing a new directory may still have a writer.
  const bool whole =
      event.kind == EventKind::moved || (event.kind == EventKind::arrived && !event.file);
  return {.path = event.path,
          .force = closed || modified,
          .modified = modified,
          .closed = closed,
          .whole = whole,
          .only_attributes = event.kind == EventKind::attributes && event.writes_reported,
          .directory = event.directory,
          .file = event.file,
          .missing = event.kind == EventKind::vanished,
          .file_bytes = event.file_bytes};
}

// Returns the reads of a directory and of the access rules that it may have. `old_name` is where
// the index has that directory, or "".
std::vector<ReadRequest> reads_of_protection(const Index& index, FolderId folder,
                                             const std::string& directory,
                                             const std::string& old_name) {
  std::vector<ReadRequest> reads{{.path = directory, .directory = true, .moved_from = old_name}};
  for (const std::string_view name : kUsualRuleNames)
    reads.push_back({.path = (directory + '/').append(name)});
  if (old_name.empty()) return reads;
  find_rule_in(index, folder, old_name, [&](const std::string& rule) {
    if (const PathEntry* entry = index.peek(folder, rule); entry && is_on_disk(*entry))
      reads.push_back({.path = directory + rule.substr(old_name.size()), .moved_from = rule});
    return false;
  });
  return reads;
}

}  // namespace

void Debouncer::on(const std::vector<WatchEvent>& events) {
  forget_published_moves();
  for (const WatchEvent& event : events) {
    if (event.kind != EventKind::vanished &&
        (!scans_.empty() || table_.is_being_scanned(event.path))) {
      // Once the directory has a read of its own, a later upload would not look for its rules.
      const bool is_chmod = RULE(chmod_of_moved_directory_reads_rules,
                                 event.kind == EventKind::attributes && event.directory);
      read_protection_in(is_chmod ? event.path : parent_of(event.path));
    }
    on(event);
    const bool removes_old_parent =
        event.kind == EventKind::vanished && !event.subtree && moves_.has_moved_from(event.path);
    if ((!event.directory || removes_old_parent) && may_have_moved_away(event.path))
      add_scan(event.path, "", size_of_event(event));
  }
  order_scans();
}

void Debouncer::on(const WatchEvent& event) {
  if (backs_off(event)) return;
  if (event.kind == EventKind::rescan || event.subtree) return on_subtree(event);
  if (event.kind == EventKind::moved) return on_moved(event);
  if (event.kind == EventKind::modified) return on_modified(event);
  if (event.kind == EventKind::attributes && event.directory)
    return debounce(
        {.path = event.path.empty() ? std::string(kRootPath) : event.path, .directory = true});
  if (!leaves_deletion_to_scan(event)) on_entry(event);
  if (event.kind == EventKind::arrived && event.directory) recheck_below(event.path);
}

// A file may be written into a directory that has just moved here. The scan can reach that
// directory much later, so its attributes and its access rules are read now, before the file.
void Debouncer::read_protection_in(const std::string& directory) {
  const auto is_known = std::bind_front(&Debouncer::is_known_on_disk, this);
  for (auto above = directory; !above.empty() && !is_known(above); above = parent_of(above)) {
    const auto covers = [&](const Scan& scan) {
      return !scan.directory.empty() && is_at_or_below(above, scan.directory);
    };
    const bool is_moved = table_.is_being_scanned(above) || std::ranges::any_of(scans_, covers);
    if (!RULE(moved_directory_is_read_before_upload, is_moved)) return;
    if (table_.waiting(above) || table_.read_at(above)) continue;
    const std::vector<std::string> old_names = moves_.old_names(above);
    const auto old = std::ranges::find_if(old_names, is_known);
    for (ReadRequest& request :
         reads_of_protection(env_.index, folder_, above, old == old_names.end() ? "" : *old))
      mark(std::move(request));
  }
}

void Debouncer::mark(ReadRequest request, std::uint64_t delay_ms) {
  table_.mark({std::move(request), ReadCause::watcher, env_.now.mono_ms + delay_ms});
}

void Debouncer::debounce(ReadRequest request) {
  const PendingRead* earlier = table_.waiting(request.path);
  const std::uint64_t now_ms = env_.now.mono_ms;
  const std::uint64_t latest_ms = (earlier ? earlier->since_ms : now_ms) + kMaxDebounceMs;
  PendingRead read{std::move(request), ReadCause::watcher, std::min(now_ms + kQuietMs, latest_ms),
                   Delay::debounce};
  read.is_of_directory_attributes = read.request.directory;
  table_.mark(std::move(read));
}

std::uint64_t Debouncer::unclosed_delay_ms() const {
  return has_leases_ ? kUnclosedMs : kUnclosedWithoutLeaseMs;
}

// Postpones the read of a large file that keeps changing. Returns false for any other event.
bool Debouncer::backs_off(const WatchEvent& event) {
  if (event.kind == EventKind::attributes) {
    const PendingRead* earlier = table_.waiting(event.path);
    return earlier && earlier->delay == Delay::backoff;
  }
  if (event.kind != EventKind::closed_write && event.kind != EventKind::modified) {
    backoff_.forget(event.path);
    backoff_.forget(event.from);
    return false;
  }
  if (!backoff_.is_large(event.path)) return false;
  note_growing(event.path);  // the file has changed, so peers can no longer fetch its last version
  const auto now = time_point_of(env_.now.mono_ms);
  const bool is_closed = event.kind == EventKind::closed_write;
  const auto due =
      backoff_.was_written(event.path, is_closed ? event.file_bytes : std::nullopt, now);
  const auto pause = std::chrono::ceil<std::chrono::milliseconds>(due - now);
  if (pause.count() <= 0) return false;
  table_.mark(
      {request_for(event), ReadCause::watcher, env_.now.mono_ms + to_ms(pause), Delay::backoff});
  if (is_closed) table_.add_change(event.path, size_of_event(event));
  return true;
}

// Handles a write to an open file. Usually a close follows, and makes the read due. A read that is
// already waiting keeps its due time, so that a stream of writes does not defeat the back-off for
// files that are still open.
void Debouncer::on_modified(const WatchEvent& event) {
  table_.on_written(event.path);
  const PendingRead* earlier = table_.waiting(event.path);
  if (!earlier) return mark(request_for(event), unclosed_delay_ms());
  if (earlier->request.modified && earlier->cause <= ReadCause::watcher) return;
  table_.mark({request_for(event), ReadCause::watcher, earlier->due_ms, earlier->delay});
}

// `rm -r` is many times faster than its reads. Without this, a huge directory would fill the
// PathTable, which costs memory, and ends in a scan of the whole folder.
bool Debouncer::leaves_deletion_to_scan(const WatchEvent& event) {
  if (event.kind != EventKind::vanished || event.directory || table_.waiting(event.path) ||
      table_.step_of(event.path) != PathTable::Step::idle ||
      !RULE(many_deletions_become_a_scan,
            table_.deletions_beside(event.path) >= env_.options.queues.waiting_deletions))
    return false;
  const std::string directory = parent_of(event.path);
  if (scans_.empty() || scans_.back().directory != directory)
    add_scan(directory, "", ChangeSize::small);
  return true;
}

// Handles a name that was created, closed or removed, or whose attributes have changed.
void Debouncer::on_entry(const WatchEvent& event) {
  const bool is_unclosed = event.kind == EventKind::created && !event.directory;
  if (!event.directory && event.kind != EventKind::vanished && is_temporary(event.path))
    debounce(request_for(event));
  else if (event.kind == EventKind::attributes)
    mark(request_for(event), kAttributesMs);
  else
    mark(request_for(event), is_unclosed ? unclosed_delay_ms() : 0);
  // Web requests on other servers wait for the changes that are registered below. They do not wait
  // for changes of attributes. Nor do they wait for an empty new file: that would have it read at
  // once, perhaps before its writer's open() has returned.
  if (event.kind == EventKind::attributes || (is_unclosed && event.file_bytes == 0U)) return;
  table_.add_change(event.path, size_of_event(event),
                    is_unclosed ? ChangeKind::link : ChangeKind::read);
}

void Debouncer::on_moved(const WatchEvent& event) {
  ReadRequest request = request_for(event);
  // If a file is renamed from a to b and then to c before it is read, the peers still know it as a.
  const PendingRead* passed = table_.waiting(event.from);
  const bool has_origin =
      passed && !passed->request.moved_from.empty() && passed->request.moved_from != event.path;
  request.moved_from = has_origin ? passed->request.moved_from : event.from;
  const bool is_known = is_known_on_disk(request.moved_from);
  if (!is_known) request.moved_from.clear();
  mark(std::move(request));
  follow_writes(event.from, event.path);
  mark({.path = event.from, .missing = true});
  table_.add_change(event.path, size_of_event(event));
  // The old name is read after the new one, so its change counts as large if the file is large.
  table_.add_change(event.from, is_known ? size_of_event(event) : ChangeSize::small);
}

// Carries unread writes over to the new name after a rename, so that those files are hashed. A
// writer can keep a file's size and set its mtime back, and then only the event reveals the write.
void Debouncer::follow_writes(const std::string& from, const std::string& to) {
  std::vector<ReadRequest> written;
  for (const PendingRead* read : table_.reads_below(from)) {
    if (!read->request.closed) continue;
    written.push_back({.path = to + read->request.path.substr(from.size()),
                       .force = true,
                       .modified = true,
                       .closed = true});
  }
  // The long delay is only a fallback. The rename's own event, or the scan of a renamed directory,
  // makes the read due earlier, once the file's old name is known.
  for (ReadRequest& request : written) mark(std::move(request), kMaxDebounceMs);
}

// The paths below a directory that has moved get no events of their own.
void Debouncer::on_subtree(const WatchEvent& event) {
  const bool is_rescan = event.kind == EventKind::rescan;
  if (event.kind != EventKind::moved)
    return add_scan(event.path, "", is_rescan ? ChangeSize::large : ChangeSize::small);
  follow_writes(event.from, event.path);
  on_directory_moved(event.from, event.path);
}

// Scans all new names before the old ones, so that the peers can move their files.
void Debouncer::on_directory_moved(const std::string& from, const std::string& to) {
  std::vector<DirectoryMoves::Move> moves = moves_.add(from, to);
  if (moves.empty() || moves.front().to != to) moves.insert(moves.begin(), {from, to});
  // An old name that the index lacks needs no scan of its own, but `to` needs one in any case.
  const DirectoryMoves::Move outermost = moves.front();
  std::erase_if(moves, [&](const auto& move) { return !is_known_on_disk(move.from); });
  if (moves.empty() || moves.front().to != to) moves.insert(moves.begin(), outermost);
  for (Scan& scan : scans_) {
    if (scan.directory == from) scan.moved_from.clear();  // that move has gone on to `to`
  }
  for (const auto& move : moves) add_scan(move.to, move.from, ChangeSize::small);
  for (const auto& move : moves) {
    if (move.from != from) scan_old_name(move.from);
  }
  scan_old_name(from);
}

// An earlier scan may have found the directory missing already, or paths below or above it. Their
// reads would publish the deletion too early, so they are left to new scans.
void Debouncer::scan_old_name(const std::string& directory) {
  std::vector<std::string> missed;
  for (const PendingRead* read : table_.reads_below(directory)) {
    if (read->cause == ReadCause::scan && read->request.missing)
      missed.push_back(read->request.path);
  }
  for (const std::string& path : missed) table_.leave_to_scan(path);
  add_scan(directory, "", ChangeSize::small);
  for (auto above = parent_path(directory); !above.empty(); above = parent_path(above)) {
    const PendingRead* read = table_.waiting(above);
    if (read && read->request.missing) add_scan(std::string(above), "", ChangeSize::small);
  }
}

void Debouncer::forget_published_moves() {
  moves_.forget([this](const std::string& from) {
    return !table_.is_being_scanned(from) &&
           std::ranges::find(scans_, from, &Scan::directory) == scans_.end();
  });
}

bool Debouncer::is_known_on_disk(const std::string& path) const {
  const PathEntry* entry = env_.index.peek(folder_, path);
  return entry && is_on_disk(*entry);
}

// A scan knows at most one old name for its directory, but parts of it may have come from others.
void Debouncer::on_scan_found(const std::vector<ReadRequest>& reads) {
  forget_published_moves();
  for (ReadRequest request : reads) {
    for (std::string& old_name : moves_.old_names(request.path)) {
      if (request.missing || (!request.moved_from.empty() && is_known_on_disk(request.moved_from)))
        break;
      if (is_known_on_disk(old_name)) request.moved_from = std::move(old_name);
    }
    table_.mark({std::move(request), ReadCause::scan});
  }
}

// True if the index has a directory at `path` whose scan has not ended, or from which another one
// has just moved away. That is the case after `mv ann/photos bob`, when `mkdir ann/photos` reuses
// the name, or `rmdir ann` removes the parent. A prompt read would publish the photos as deleted
// before their new names are known. So they are left to a scan that follows that of the new name.
bool Debouncer::may_have_moved_away(const std::string& path) const {
  const auto covers = [&](const Scan& scan) {
    return !scan.directory.empty() && is_at_or_below(path, scan.directory);
  };
  if (!table_.is_being_scanned(path) && std::ranges::none_of(scans_, covers) &&
      !moves_.has_moved_from(path))
    return false;
  const PathEntry* entry = env_.index.peek(folder_, path);
  return RULE(reused_name_is_left_to_scan, entry && disk_kind(*entry) == Kind::directory);
}

void Debouncer::add_scan(const std::string& directory, const std::string& moved_from,
                         ChangeSize size) {
  if (scans_.size() >= env_.options.queues.debounced_scans && !directory.empty())
    return add_scan("", "", size);
  table_.leave_to_scan(directory);
  table_.add_change(directory, size, ChangeKind::scan);
  Scan scan{directory, moved_from, ++env_.last_change};
  const auto is_same = [&](const Scan& other) {
    return other.directory == directory &&
           (other.moved_from == moved_from || other.moved_from.empty() || moved_from.empty());
  };
  if (const auto same = std::ranges::find_if(scans_, is_same); same != scans_.end()) {
    if (moved_from.empty()) scan.moved_from = same->moved_from;
    scans_.erase(same);
  }
  scans_.push_back(std::move(scan));
}

// A scan compares the disk with the index, so the index must have the results of all earlier jobs.
// Otherwise one of them could enter a file under a directory's old name after the scan has passed.
void Debouncer::order_scans() {
  for (; !scans_.empty(); scans_.pop_front()) {
    const Scan& scan = scans_.front();
    if (table_.has_claims_before(scan.directory, scan.ticket)) return;
    table_.order_scan(scan.directory, scan.moved_from);
  }
}

// Has the known paths below a directory read again when that directory appears. It is watched only
// from now on, so they may have disappeared without an event.
void Debouncer::recheck_below(const std::string& directory) {
  if (may_have_moved_away(directory)) {
    add_scan(directory, "", ChangeSize::small);
    return mark({.path = directory, .directory = true});  // new uploads need its permissions
  }
  std::vector<std::string> paths = table_.claimed_below(directory);
  std::erase(paths, directory);
  const auto known = env_.index.below(folder_, directory, "", env_.options.queues.rechecked_paths);
  for (const auto& [path, entry] : known) {
    // A further report would take the date from a deletion that the watcher has reported already.
    const PendingRead* read = table_.waiting(path);
    if (is_on_disk(entry) && !(read && read->reported.is_removal)) paths.push_back(path);
  }
  for (std::string& path : paths)
    on({EventKind::attributes, std::move(path), {}, false, false, {}});
  if (known.size() == env_.options.queues.rechecked_paths)
    add_scan(directory, "", ChangeSize::large);
}

void Debouncer::on_read(const ReadRequest& request, const Observation& seen, bool is_skipped) {
  const std::string& path = seen.path;
  const bool is_busy = seen.state == Observation::State::busy;
  if (is_busy && seen.unguarded) has_leases_ = false;
  if (request.force) backoff_.was_read(path, seen.read_bytes, time_point_of(env_.now.mono_ms));
  if (!is_busy) growing_ms_.erase(path);
  const PendingRead* next = is_busy ? nullptr : table_.waiting(path);
  if (is_skipped || (next && next->request.closed && backoff_.is_large(path))) note_growing(path);
}

void Debouncer::note_growing(const std::string& path) {
  const std::uint64_t now_ms = env_.now.mono_ms;
  if (!growing_ms_.insert_or_assign(path, now_ms).second) return;
  std::erase_if(growing_ms_,
                [&](const auto& each) { return now_ms >= each.second + kGrowingRememberedMs; });
  if (growing_ms_.size() > kMaxGrowingFiles) growing_ms_.erase(path);
}

std::string Debouncer::growing_file() const {
  for (const auto& [path, since_ms] : growing_ms_) {
    if (env_.now.mono_ms < since_ms + kGrowingRememberedMs) return path;
  }
  return "";
}

}  // namespace syncline::core
