#include "node/replica/observer/crash_recovery.h"

#include "protocol/rule.h"

namespace syncline::core {

bool CrashRecovery::has_intent_below(const std::string& directory) const {
  const auto next = open_.applies.lower_bound(directory + '/');
  return next != open_.applies.end() && is_below(next->first, directory);
}

std::vector<Content> CrashRecovery::targets_of(const std::string& path) const {
  std::vector<Content> targets;
  for (auto [it, last] = open_.applies.equal_range(path); it != last; ++it)
    targets.push_back(it->second.target.content);
  return targets;
}

bool CrashRecovery::explain(PathObservation& observation) {
  const auto [first, last] = open_.applies.equal_range(observation.path());
  if (first == last || !observation.is_conclusive()) return false;
  std::vector<Record> targets;
  for (auto it = first; it != last; ++it) targets.push_back(it->second.target);
  forget(observation.path());
  if (observation.seen.state == Seen::unchanged) return false;
  for (const Record& target : targets) {
    if (observation.is_absent() ? target.content.kind == Kind::deleted
                                : same_but_for_mtime(target.content, observation.content()))
      return adopt(observation, target);
    // A new directory appears with all rights for its owner, and gets a narrower mode afterwards.
    Content unfinished = target.content;
    unfinished.mode |= 0700;
    if (observation.is_directory() && disk_kind(observation.entry) != Kind::directory &&
        same_but_for_mtime(unfinished, observation.content()))
      return adopt(observation, target);
  }
  for (const Record& target : targets) {
    // If the disk has the target's data, which it did not have before, then the apply was done, and
    // an application has changed the attributes since. Otherwise this intent explains nothing.
    if (RULE(crashed_apply_needs_its_data,
             !same_data(target.content, observation.content()) ||
                 same_data(disk_state(observation.entry).content, observation.content())))
      continue;
    observation.entry = folder_.paths.show_version(
        observation.path(), {target.content, observation.seen.disk.fingerprint}, target);
    return false;
  }
  // The folder was restored from a backup after the crash, so the apply ran on files that are gone
  // now. The restored file was not written over the apply's result, and must not be dated after it.
  if (RULE(restored_file_follows_no_apply, !observation.entry.disk && folder_.was_never_scanned()))
    return false;
  for (const Record& target : targets)
    observation.interrupted = std::max(observation.interrupted.value_or(Hlc{}), target.hlc);
  return false;
}

// Records that the interrupted apply has brought `target` to the disk, perhaps with another mtime.
// Returns false if an application has set that mtime, which then has to be published.
bool CrashRecovery::adopt(PathObservation& observation, const Record& target) {
  const std::string& path = observation.path();
  PathEntry& entry = observation.entry;
  const DiskState& found = observation.seen.disk;
  Transitions& paths = folder_.paths;
  if (observation.is_absent()) {
    entry = paths.vacate(path);
    return true;
  }
  if (found.content == target.content) {
    entry = paths.show_version(path, found, target);
  } else if (observation.is_directory() ||
             (entry.disk && entry.disk->state.content.mtime_ns == found.content.mtime_ns)) {
    // The crash came before the mode or the mtime was set, so the version has to be applied again.
    entry = entry.disk ? paths.refresh(path, found) : paths.show_placeholder(path, found);
  } else {
    entry = paths.show_version(path, {target.content, found.fingerprint}, target);
    return false;
  }
  for (auto above = parent_of(observation.path()); !above.empty() && !folder_.peek(above).disk;
       above = parent_of(above))
    folder_.paths.record_implicit_directory(above, {implicit_directory(), {}});
  return true;
}

bool CrashRecovery::follow_rename(PathObservation& observation) {
  const std::string& path = observation.path();
  PathEntry& entry = observation.entry;
  for (const IntentLog::Rename& rename : open_.renames) {
    // The scan may read an old name first. Its entry must stay, so that the file can be recognised
    // by its inode under the new name.
    if (RULE(old_name_waits_for_new_name, is_at_or_below(path, rename.from)))
      return observation.is_absent() && entry.pending() && !exists(entry);
    // Only a file below the new name that the index does not have on disk yet can have been moved.
    if (RULE(crashed_rename_skips_other_paths, !is_at_or_below(path, rename.to) ||
                                                   !observation.is_present() || entry.disk ||
                                                   !entry.live))
      continue;
    const std::string old_path = rename.from + path.substr(rename.to.size());
    const PathEntry old = folder_.get(old_path);
    if (!is_on_disk(old) ||
        old.disk->state.fingerprint.inode != observation.seen.disk.fingerprint.inode)
      continue;
    entry = folder_.paths.show_version(path, old.disk->state, *entry.live);
    folder_.paths.vacate(old_path);
  }
  return false;
}

void CrashRecovery::forget(const std::string& path) {
  while (const auto intent = open_.applies.extract(path)) log_.end_apply(intent.mapped().slot);
}

void CrashRecovery::forget_all() {
  for (const auto& [path, intent] : std::exchange(open_.applies, {})) log_.end_apply(intent.slot);
  on_scan_finished();
}

// Has the paths of the remaining intents read. The scan did not settle them, because it reports
// neither unchanged files nor files that are open for writing.
void CrashRecovery::on_scan_finished() {
  for (const auto& rename : std::exchange(open_.renames, {})) log_.end_rename(rename.slot);
  for (const auto& [path, intent] : open_.applies) folder_.table.mark(path);
}

}  // namespace syncline::core
