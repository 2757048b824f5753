#include "node/replica/applier/scheduler.h"

#include "node/replica/base/access_rules.h"
#include "node/replica/base/priority_of.h"
#include "protocol/rule.h"

namespace syncline::core {

constexpr std::size_t kTasksForUploads = Budget::kMaxTasks / 16;
constexpr unsigned kMaxDeletionDelays = 5;
constexpr std::uint64_t kNewRuleDelayMs = 1'000;
constexpr std::uint64_t kRecheckSoonMs = 500, kRecheckMs = 60'000;

bool Scheduler::schedule(const std::string& path, Payload payload) {
  const PathEntry& cached = folder_.peek(path);
  if (!cached.pending()) {
    applier_.retries.erase(path);
    parked_.erase(path);
    if (tasks_.contains(path)) applier_.cancel_fetch(path, {});
    return true;
  }
  const PathEntry entry = cached;
  // Before the first scan has ended, the disk may have a change that the index does not know. The
  // path is then read first, so that this change is not lost.
  if (tasks_.contains(path) || folder_.scanned) return begin(entry, std::move(payload));
  await_read(path, std::move(payload));
  return false;
}

void Scheduler::await_read(const std::string& path, Payload payload) {
  if (!awaiting_read_.contains(path)) {
    const Priority priority = priority_of(*folder_.peek(path).live, folder_.env.now.wall_ms);
    const std::size_t extra = priority == Priority::awaited ? kMaxUrgentPaths : 0;
    // On a new member, the other reads wait for the ignore file.
    const bool is_full = awaiting_read_.size() >= Budget::kMaxTasks + extra && path != kIgnoreFile;
    // A stopped folder reads nothing, and `awaiting_read_` is bounded. The backlog offers the path
    // again later.
    if (RULE(stopped_folder_defers_paths, folder_.stopped() || is_full))
      return applier_.backlog.defer();
    awaiting_read_.insert(path);
    folder_.table.mark(path, priority == Priority::awaited    ? ReadCause::visitor
                             : priority == Priority::ordinary ? ReadCause::retry
                                                              : ReadCause::backlog);
  }
  park(path, std::move(payload));
}

void Scheduler::park(const std::string& path, Payload payload) {
  if (payload.sender.is_zero()) return;
  parked_.erase(path);
  if (parked_.size() >= 2 * Budget::kMaxTasks ||
      budget_.payload_bytes + payload.size() > Budget::kMaxPayloadBytes)
    return;
  for (auto* data : {&payload.bytes, &payload.delta}) {
    // Copy the bytes, because a shared reference would keep the whole message in memory.
    if (*data) *data = SharedBytes(Bytes(**data));
  }
  parked_.try_emplace(path, budget_, std::move(payload));
}

Payload Scheduler::unpark(const std::string& path) {
  auto parked = parked_.extract(path);
  return parked ? std::move(parked.mapped().payload) : Payload{};
}

// True if a path that waits for this reason is scheduled again when the reason ends, so that the
// backlog need not poll it.
static bool has_own_wake_up(PathReason reason) {
  return reason == PathReason::applying || reason == PathReason::cannot_hold ||
         reason == PathReason::directory || reason == PathReason::deleted_last ||
         reason == PathReason::transfer_queue || reason == PathReason::disk_full;
}

bool Scheduler::begin(const PathEntry& entry, Payload payload) {
  const PathReason reason = try_to_begin(entry, std::move(payload));
  if (reason != PathReason::applying)
    folder_.env.emit(PathWaits{folder_.env.shown(folder_.id, entry.live->path), reason});
  return has_own_wake_up(reason);
}

// Returns why this disk cannot take the live version, so that its contents need not be fetched.
static std::string refusal_of(const FolderScope& folder, const PathEntry& entry) {
  const Record& live = *entry.live;
  if (!folder.problems.private_directory_at(live.path).empty()) return kPrivateDirectory;
  std::string why = folder.policy.traits.refusal(live.path, live.content);
  return why.empty() || same_data(disk_state(entry).content, live.content) ? "" : why;
}

// True if a chown or chmod of the folder's root has to wait for those of other paths. Once the root
// admits the site, the node refuses to change root's private directories. So it must keep the order
// of `chown -R`, which changes the root last.
static bool awaits_other_attributes(const FolderScope& folder, const PathEntry& entry) {
  constexpr std::size_t kPathsToCheck = 256;
  if (entry.live->path != kRootPath || !entry.live->revision) return false;
  const auto root = disk_state(entry).local;
  if (!root || root->uid != 0 || (root->mode & (root->gid == 0 ? 002 : 022)) != 0) return false;
  const auto changes_attributes = [&](const std::string& path) {
    const PathEntry other = folder.get(path);
    return path != kRootPath && other.pending() && other.live->revision &&
           same_data(disk_state(other).content, other.live->content) &&
           !folder.problems.is_stuck(path);
  };
  return std::ranges::any_of(folder.index.pending(folder.id, "", kPathsToCheck),
                             changes_attributes);
}

PathReason Scheduler::try_to_begin(const PathEntry& entry, Payload payload) {
  const Record& live = *entry.live;
  const std::string& path = live.path;
  if (const auto task = tasks_.find(path); task != tasks_.end()) {
    if (task->second.target.dot == live.dot) return PathReason::applying;
    park(path, std::move(payload));
    applier_.cancel_fetch(path, live.content);
    return PathReason::applying;
  }
  if (folder_.paths.update_hold(path)) return folder_.policy.reason_of_hold(folder_.peek(path));
  if (std::string why = refusal_of(folder_, entry); !why.empty()) {
    folder_.problems.report_unsupported(live, std::move(why));
    applier_.retries.erase(path);
    parked_.erase(path);
    return PathReason::cannot_hold;
  }
  if (applier_.renames.defers_task(live)) {
    // The path waits for its directory's rename. Keep the bytes that came with it for afterwards.
    if (RULE(rename_keeps_payloads, payload.has_data())) park(path, std::move(payload));
    return PathReason::rename;
  }
  if (Payload parked = unpark(path); payload.sender.is_zero()) payload = std::move(parked);
  if (payload.dot != live.dot && payload.dot != author_of(live))
    payload = {.sender = payload.sender};
  if (observer_.crash.has_intent(path) ||
      (is_on_disk(entry) && folder_.problems.is_unreadable(path))) {
    folder_.table.mark(path);
    applier_.retries.add(path);
    return PathReason::checking;
  }
  // The same chmod or chown has already run on this server, so only the index has to change.
  if (RULE(equal_revision_needs_no_apply,
           is_revised_to(entry, disk_state(entry).content) && !folder_.problems.is_stuck(path))) {
    folder_.paths.adopt_live(path, entry.disk->state);
    return PathReason::applying;
  }
  if (exists(entry) && awaits_directory(path)) return PathReason::directory;
  if (RULE(file_waits_for_its_rule, applier_.rules.holds_back(live, entry))) {
    park(path, std::move(payload));
    return PathReason::rule;
  }
  if (!exists(entry) && defers_deletion(entry)) return PathReason::deleted_last;
  if (yields_to_uploads(entry) || awaits_other_attributes(folder_, entry) ||
      RULE(rule_is_deleted_last, applier_.rules.is_still_needed(entry))) {
    applier_.backlog.request_pass();
    return PathReason::queued;
  }
  if (!has_capacity(path, payload.size())) {
    applier_.backlog.defer_for_capacity();
    return PathReason::queued;
  }
  const auto grant = admit_transfer(entry, payload);
  if (!grant) {
    transfers_.defer();
    applier_.retries.set_queued(path, true);
    return PathReason::transfer_queue;
  }
  if (!same_bytes(disk_state(entry).content, live.content) &&
      !folder_.problems.is_unsupported(path) && !applier_.space.reserve(path, live.content))
    return PathReason::disk_full;
  std::uint64_t since_ms = folder_.now_ms();
  if (payload.sender.is_zero())
    since_ms = std::min({since_ms, applier_.backlog.since_ms(), transfers_.since_ms()});
  applier_.begin(live, std::move(payload), *grant, applier_.retries.since_ms(path, since_ms));
  return PathReason::applying;
}

// Returns nullopt if the path has to wait for other transfers. A file whose content is on this disk
// does not wait. It may have been renamed, and its old name would be deleted in the meantime.
std::optional<TransferGrant> Scheduler::admit_transfer(const PathEntry& entry,
                                                       const Payload& payload) {
  const Record& live = *entry.live;
  if (!needs_bytes(live.content) || payload.has_data() ||
      same_bytes(disk_state(entry).content, live.content) ||
      folder_.problems.is_name_taken(live.path))  // its task only checks the name
    return TransferGrant{};
  const auto grant = transfers_.admit(live, payload.sender);
  return grant || folder_.path_with(live.content.hash).empty() ? grant : TransferGrant{};
}

// True if the deletion has to wait. A renamed directory arrives as new paths and deletions, and the
// old files must stay until the new ones have been copied or moved from them.
bool Scheduler::defers_deletion(const PathEntry& entry) {
  // New paths that still wait in the backlog may need this file.
  if (RULE(backlog_deletes_last, applier_.backlog.defer_deletion())) return true;
  const std::string& path = entry.live->path;
  // An application has made the rule's directory anew, and is probably about to write a new rule.
  if (went_with_directory(*entry.live) && !applier_.retries.contains(path)) {
    applier_.retries.add(path, kNewRuleDelayMs);
    return true;
  }
  if (!locks_.is_locked(entry.disk->state.content.hash) ||
      applier_.retries.failures(path) >= kMaxDeletionDelays)
    return false;
  applier_.retries.add(path);
  return true;
}

// True if the path has to wait for the record of a directory above it. Peers send only the latest
// version of a directory, so a node that is catching up may get the files long before that. A
// directory that was created just for them would have the default mode, and expose private files.
bool Scheduler::awaits_directory(const std::string& path) {
  if (!peers_.is_catching_up()) return false;
  for (auto above = parent_path(path); !above.empty(); above = parent_path(above)) {
    const PathEntry& directory = folder_.peek(above);
    if (!directory.live) return awaits_logs_ = true;
    if (is_on_disk(directory)) break;
  }
  return false;
}

// The thousands of changes of a `chmod -R` must not take the tasks that session files and uploads
// need.
bool Scheduler::yields_to_uploads(const PathEntry& entry) const {
  return !budget_.has_capacity_for_backlog() && entry.live->revision &&
         same_bytes(disk_state(entry).content, entry.live->content) &&
         !closes_directory(disk_state(entry).content, entry.live->content) &&
         !folder_.urgent.contains(entry.live->path);
}

// The more urgent a path is, the more tasks may be running when it begins. The small files of an
// unpacked tarball cannot be told from uploads, so some tasks are reserved for large uploads.
std::size_t Scheduler::task_limit(const std::string& path) const {
  if (folder_.urgent.contains(path)) return Budget::kMaxTasks + kMaxUrgentPaths;
  const Record& version = *folder_.peek(path).live;
  const std::uint64_t now_ms = folder_.env.now.wall_ms;
  if (is_large_upload(version, now_ms)) return Budget::kMaxTasks + kMaxUrgentPaths / 2;
  if (priority_of(version, now_ms) == Priority::awaited) return Budget::kMaxTasks;
  return Budget::kMaxTasks - kTasksForUploads;
}

bool Scheduler::has_capacity(const std::string& path, std::size_t bytes) const {
  return !folder_.stopped() &&
         (budget_.has_capacity_for_backlog() || budget_.tasks < task_limit(path)) &&
         budget_.payload_bytes + bytes <= Budget::kMaxPayloadBytes;
}

void Scheduler::on(const std::string& path, VersionArrived arrival) {
  // Files may be waiting for this directory's record. Do not leave them until the node has caught
  // up, because that may never happen, for example with a peer whose clock is wrong.
  if (awaits_logs_ && arrival.kind == Kind::directory && folder_.has_live_child(path))
    applier_.backlog.request_pass();
  applier_.rules.on_changed(path);
  applier_.renames.on(path, arrival);
  arrived_.emplace_back(path, std::move(arrival));
}

// On a case-insensitive disk, a removal may have freed the name for a path that differs only in
// case. So the paths that this disk could not represent are retried soon. The delay grows by 1 ms
// for each of them, to bound the load.
void Scheduler::on_changed(const std::string& path) {
  applier_.rules.on_changed(path);
  schedule(path);
  const std::size_t waiting = folder_.problems.unsupported_count();
  if (waiting > 0 && !is_on_disk(folder_.peek(path)))
    recheck_ms_ = std::min(recheck_ms_, folder_.now_ms() + kRecheckSoonMs + waiting);
}

void Scheduler::schedule_arrived() {
  // Begin directories first, because the peer may have published a file before its directory.
  std::ranges::stable_partition(arrived_,
                                [](const auto& a) { return a.second.kind == Kind::directory; });
  for (auto& [path, arrival] : std::exchange(arrived_, {})) {
    schedule(path, std::move(arrival.payload));
    // A power loss may have removed the file, and left the directory that the node had created for
    // it.
    if (arrival.kind == Kind::deleted && !folder_.peek(path).disk)
      observer_.publisher.discard_if_unused(parent_of(path));
  }
}

void Scheduler::on(const std::string& path, const PathInspected& event) {
  const bool awaited = awaiting_read_.erase(path) > 0 && !event.ignored;
  // If the read has found no change, a task that has failed would fail again. Its retry timer
  // stays.
  if (awaited || event.changed || !applier_.retries.contains(path)) begin_inspected(path);
}

void Scheduler::begin_inspected(const std::string& path) {
  if (folder_.peek(path).pending()) {
    begin(folder_.get(path), {});
  } else {
    schedule(path);
  }
}

void Scheduler::on(const std::string& path, const TaskEnded& event) {
  const PathEntry& entry = folder_.peek(path);
  if (entry.live && entry.live->dot != event.version) schedule(path);
  applier_.retries.rearm(path);
}

// Schedules the paths that a directory's rename has held up. The new paths come first, because they
// are made from the old files. The old paths are then deleted, children before their parents.
void Scheduler::on(const std::string& path, const RenameEnded& event) {
  schedule(path);
  const auto coming = folder_.index.below(folder_.id, path, "", kRenameSlice + 1);
  const auto going = folder_.index.below(folder_.id, event.from, "", kRenameSlice + 1);
  if (std::max(coming.size(), going.size()) > kRenameSlice) {
    // A large directory is left to the backlog. Paths with parked bytes are begun here, because
    // those bytes count against the tasks' memory limit, and could keep the backlog from running.
    std::vector<std::string> parked;
    for (const auto& entry : parked_) parked.push_back(entry.first);
    for (const std::string& other : parked) schedule(other);
    return applier_.backlog.defer();
  }
  for (const auto& entry : coming) schedule(entry.first);
  for (auto entry = going.rbegin(); entry != going.rend(); ++entry) schedule(entry->first);
  schedule(event.from);
}

void Scheduler::begin_awaited() {
  for (const std::string& path : std::exchange(awaiting_read_, {})) begin_inspected(path);
}

void Scheduler::defer_awaited() {
  // The folder has stopped, so the reads will not begin these paths. The backlog must take them
  // over, and keep deletions waiting, because the paths may be the new names of renamed files.
  if (RULE(stop_defers_awaited_paths, !awaiting_read_.empty())) applier_.backlog.defer();
  awaiting_read_.clear();
  parked_.clear();
}

void Scheduler::tick() {
  if (awaits_logs_ && !peers_.is_catching_up()) {
    awaits_logs_ = false;
    applier_.backlog.request_pass();
  }
  if (folder_.now_ms() >= recheck_ms_) {
    recheck_ms_ = folder_.now_ms() + kRecheckMs;
    // More paths at once could exhaust the limit of tasks. The others follow in the next round.
    for (const std::string& path : folder_.problems.next_unsupported(Budget::kMaxTasks / 2))
      schedule(path);
  }
  for (const std::string& path : applier_.retries.take_due()) try_again(path);
  // Pause the backlog while many paths wait for their reads. Its passes would only find them still
  // waiting, which once took 40 % of the time of a new server's first sync.
  applier_.backlog.set_blocked(awaiting_read_.size() >= Budget::kMaxTasks / 2);
  applier_.backlog.tick([this](const std::string& path) {
    return tasks_.contains(path) || applier_.retries.contains(path) ||
           folder_.problems.is_unsupported(path) || schedule(path);
  });
  transfers_.tick([this](const std::string& path) {
    if (!applier_.retries.is_backing_off(path)) try_again(path);
  });
  if (applier_.rules.tick()) follow_rules();
}

// Begins the paths that have waited with their bytes for a rule, and the rules that are awaited.
void Scheduler::follow_rules() {
  for (const std::string& rule : applier_.rules.take_ended()) {
    applier_.backlog.request_pass();
    const std::string prefix = rule.substr(0, rule.rfind('/') + 1);
    std::vector<std::string> waiting;
    for (auto at = parked_.lower_bound(prefix);
         at != parked_.end() && at->first.starts_with(prefix); ++at)
      waiting.push_back(at->first);
    for (const std::string& path : waiting) schedule(path);
  }
  for (const std::string& rule : std::set(applier_.rules.awaited())) {
    if (!tasks_.contains(rule) && !applier_.retries.is_backing_off(rule)) schedule(rule);
  }
}

void Scheduler::try_again(const std::string& path) {
  applier_.retries.set_queued(path, false);
  if (!tasks_.contains(path)) schedule(path);
  applier_.retries.rearm(path);
}

std::size_t Scheduler::parked_bytes() const {
  std::size_t bytes = 0;
  for (const auto& [path, parked] : parked_) bytes += parked.payload.size();
  return bytes;
}

}  // namespace syncline::core
