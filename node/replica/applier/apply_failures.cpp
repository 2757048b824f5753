// The part of the Applier that decides what follows an attempt that has failed: when the path is
// tried again, what is read first, and when `syncline status` lists the path.
#include "node/replica/api/rollback_keys.h"
#include "node/replica/applier/applier.h"
#include "protocol/rule.h"

namespace syncline::core {

// After this many failed attempts, a directory that is in the way, or missing, is scanned.
constexpr unsigned kFailuresUntilScan = 3;
// A name is reported as unsupported only after several attempts. On a case-insensitive disk, a
// rename that changes only the case finds the old name in its way for a moment.
constexpr unsigned kFailuresUntilUnsupported = 4;
// A download that has vanished this often is reported. The pauses between further attempts grow to
// the second limit, because each attempt transfers the whole file, and may fill a quarantine.
constexpr unsigned kLossesUntilStuck = 3;
constexpr std::uint64_t kMaxLostDownloadPauseMs = 600'000;

void Applier::on_outcome(const Task& task, const ApplyResult& result) {
  using Outcome = ApplyResult::Outcome;
  const std::string& path = task.target.path;
  switch (result.outcome) {
    case Outcome::applied:
      if (!result.lacks_mode) break;
      folder_.paths.show_placeholder(path, result.disk);  // the retry sets only the mode
      on_disk_error(path, result.problem, result.problem_kind);
      break;
    case Outcome::vacated:
    case Outcome::changed:
      on_changed(task);
      break;
    case Outcome::busy:
      on_obstacle(path, "the local file cannot be replaced yet: " + result.problem);
      break;
    case Outcome::not_empty:
      if (task.expected.content.kind == Kind::directory) return on_not_empty(path);
      folder_.problems.report_stuck(
          path,
          "another server has deleted this rule's directory and made it anew, but here the rule "
          "still protects ignored files; delete those files on this server, or move them away",
          ProblemKind::stuck_path);
      return retries.add(path, kMaxRetryMs);
    case Outcome::blocked:
      on_blocked(path, result.lacks_parent);
      break;
    case Outcome::no_content:
      on_no_content(task);
      break;
    case Outcome::full:  // see fail_for_space()
      break;
    case Outcome::unsupported:
      // Only a read reports the directory. None has, if the node has just changed the folder's
      // root.
      if (result.problem_kind == ProblemKind::private_directory && !folder_.problems.is_stuck(path))
        folder_.table.mark(path);
      on_unsupported(task.target, result.problem, result.name_taken);
      break;
    case Outcome::failed:
      on_disk_error(path, result.problem, result.problem_kind);
      // Missing permissions only affect users if data is outdated, and not just a mode or an mtime.
      if (result.locked_out && !same_data(task.expected.content, task.target.content))
        folder_.problems.mark_locked_out(path);
  }
}

bool Applier::stays_obstructed(const Task& task, const ApplyResult& result) const {
  const bool is_obstructed = result.outcome == ApplyResult::Outcome::not_empty ||
                             result.outcome == ApplyResult::Outcome::blocked;
  return is_obstructed && retries.failures(task.target.path) >= kFailuresUntilScan &&
         !(lacks_logs() && folder_.ledger.awaits_removals_below(task.target));
}

bool Applier::lacks_logs() const {
  return peers_.is_catching_up() || !folder_.env.load(kForkedActorKey).empty();
}

// Handles a job that did nothing because the disk differed from the index. The path is read before
// the next attempt, so that a local change is not overwritten.
void Applier::on_changed(const Task& task) {
  const std::string& path = task.target.path;
  const bool only_attributes = same_data(task.expected.content, task.target.content) &&
                               task.target.revision && task.target.cause == Cause::edit;
  const unsigned failures = retries.failures(path);
  const bool needs_no_read = task.is_light() && task.expected.content.kind == Kind::file;
  // The end of the read triggers the next attempt. The retry timer is only a fallback, and is long
  // because an attempt before the read would fail again.
  if (only_attributes ? failures < kFailuresUntilStuck : needs_no_read && failures == 0) {
    read_attributes(path);
    return retries.add(path, kMaxRetryMs);
  }
  folder_.table.mark(path);
  std::string problem(folder_.problems.text(path));
  if (problem.empty())
    problem =
        "cannot be written on this server, because something at this path is not synced, or keeps "
        "changing";
  on_obstacle(path, std::move(problem), folder_.problems.kind(path));
}

// Has the path's attributes read. If the pending version would destroy the file's bytes, the file
// is hashed, too, because it may contain a write that the watcher has not reported yet.
void Applier::read_attributes(const std::string& path) {
  const PathEntry& entry = folder_.peek(path);
  if (entry.pending() && !same_bytes(disk_state(entry).content, entry.live->content))
    return folder_.table.mark(path);
  folder_.table.mark({{.path = path, .only_attributes = true}});
}

// A directory that has vanished may have been renamed. A prompt read would publish its files as
// deleted before their new names are known.
void Applier::on_blocked(const std::string& path, bool lacks_parent) {
  if (!lacks_parent && !parent_path(path).empty()) folder_.table.mark(parent_of(path));
  if (lacks_parent && retries.failures(path) >= kFailuresUntilScan)
    folder_.scan(path.substr(0, path.find('/')));
  on_obstacle(path,
              "cannot be written on this server, because something in the place of its "
              "directory is not synced, or keeps changing");
}

void Applier::on_unsupported(const Record& version, const std::string& why, bool name_taken) {
  const std::string& path = version.path;
  if (retries.failures(path) < kFailuresUntilUnsupported && !folder_.problems.is_stuck(path))
    return retries.add(path);
  folder_.problems.report_unsupported(version, why, name_taken);
  retries.erase(path);  // the Scheduler retries unsupported paths on a timer of its own
}

// Returns the first few paths below the directory whose deletion is pending.
static std::vector<std::string> deletions_below(const FolderScope& folder,
                                                const std::string& directory) {
  constexpr std::size_t kPathsToCheck = 64;
  std::vector<std::string> paths = folder.index.pending(folder.id, directory, kPathsToCheck);
  std::erase_if(paths, [&](const std::string& path) {
    return !is_below(path, directory) || exists(folder.peek(path));
  });
  return paths;
}

// Handles a directory that cannot be removed, because it has entries whose deletion has not
// arrived: new files, or files that are not synced. It may also have files whose deletion fails, or
// only waits for its turn on a node that is behind.
void Applier::on_not_empty(const std::string& path) {
  constexpr const char* kHoldsFiles =
      "deleted on another server, but on this server it still holds files that are not synced";
  const unsigned failures = retries.failures(path);
  if (failures >= kFailuresUntilScan) folder_.scan(path);
  const std::vector<std::string> deletions = deletions_below(folder_, path);
  // The failures are no measure here, because each deleted child resets them while the lag grows.
  const auto is_stuck = std::bind_front(&Problems::is_stuck, &folder_.problems);
  if (RULE(stuck_deletion_blocks_directory, std::ranges::any_of(deletions, is_stuck))) {
    folder_.problems.report_stuck(path, kHoldsFiles, ProblemKind::stuck_path);
    return retries.add(path);
  }
  // A deletion that has failed does not count, so that nested directories are reported together.
  const auto is_untried = [&](const std::string& below) { return retries.failures(below) == 0; };
  if (RULE(waiting_deletion_is_no_obstacle,
           failures >= kFailuresUntilStuck && std::ranges::any_of(deletions, is_untried)))
    return retries.add(path);
  // A private directory is an obstacle that nobody has chosen, so the version stays pending.
  if (failures < kFailuresUntilStuck || !folder_.policy.has_only_held(path) ||
      !folder_.problems.private_directories_in(path).empty())
    return on_obstacle(path, kHoldsFiles);
  folder_.paths.hold(path, Held::kept);  // as rsync keeps a directory with excluded files
  folder_.problems.clear(path);
  if (exists(folder_.peek(path))) return;  // BlockedPaths reports the replacement
  folder_.env.info(
      folder_.env.shown(folder_.id, path) +
      ": deleted on another server, but kept here: it holds files that are not synced");
}

void Applier::on_no_content(const Task& task) {
  const std::string& path = task.target.path;
  if (!task.payload.bytes) return on_download_lost(path);
  on_obstacle(path, "the other servers keep sending damaged content; run `syncline verify`",
              ProblemKind::missing_content);
}

// Handles a staging file that was gone before it could be applied.
void Applier::on_download_lost(const std::string& path) {
  const unsigned losses = retries.count_lost_download(path);
  if (losses < kLossesUntilStuck) return retries.add(path);
  folder_.problems.report_stuck(
      path,
      "another program keeps removing this file from Syncline's staging directory; look for it in "
      "the log of this server's virus scanner",
      ProblemKind::stuck_path);
  const unsigned doublings = std::min(losses - kLossesUntilStuck, 16U);
  retries.add(path, std::min(kMaxRetryMs << doublings, kMaxLostDownloadPauseMs));
}

void Applier::on_obstacle(const std::string& path, std::string what, ProblemKind kind) {
  // An obstacle that persists is listed in `status`. The path then no longer counts as lag, which
  // would take the node out of service.
  if (RULE(obstacle_is_reported, retries.failures(path) >= kFailuresUntilStuck))
    folder_.problems.report_stuck(path, std::move(what), kind);
  retries.add(path);
}

void Applier::on_disk_error(const std::string& path, std::string what, ProblemKind kind) {
  space.on_error(path);
  folder_.problems.report_stuck(path, std::move(what), kind);
  retries.add(path, kMaxRetryMs);
}

void Applier::fail_for_space(Task& task, std::uint64_t bytes) {
  const Hash128 hash = task.target.content.hash;
  space.on_full(task.target.path, bytes);
  end(task);
  contents_.fetcher.drop_staged(hash);  // the partial file would keep the disk full
}

}  // namespace syncline::core
