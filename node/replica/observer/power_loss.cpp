#include "node/replica/observer/power_loss.h"

#include "node/replica/api/rollback_keys.h"
#include "protocol/rule.h"
#include "protocol/text/plural.h"

namespace syncline::core {

constexpr std::size_t kMaxUnreadPaths = 16'384;

PowerLoss::PowerLoss(FolderScope& folder) : folder_(folder) {
  for (auto& [name, path] : folder.index.metas(unread_prefix())) {
    if (!path.empty()) unread_.emplace(std::move(path), name);
  }
  for (auto& [name, path] : folder.index.metas(skipped_prefix()))
    skipped_.emplace(std::move(path), name);
  on_opened();
  if (!folder.recovering) return;
  folder.env.warn(
      "recovering from a power loss: where files differ, the versions of the other servers win");
}

void PowerLoss::on_opened() {
  const auto survived = folder_.index.recovery(folder_.id);
  if (!survived) return;
  survived_ = *survived;
  folder_.recovering = true;
}

// True if a file that had data is empty now. That is the usual damage after a power loss, because
// file systems store a file's name before its bytes.
bool PowerLoss::is_emptied(const PathObservation& observation) const {
  return observation.content().kind == Kind::file && observation.content().size == 0 &&
         needs_bytes(disk_state(observation.entry).content) && folder_.ledger.members.has_others();
}

Draft PowerLoss::draft_of(const PathObservation& observation) const {
  const PathEntry& entry = observation.entry;
  Draft draft(folder_.id, observation.path(), observation.content());
  draft.written_ms = Draft::kEarliest;
  // An emptied file is not dated after anything. So it loses even to the version that was on this
  // disk, which a peer then brings back.
  if (RULE(emptied_file_loses, is_emptied(observation))) return draft;
  if (shows_version(entry) && !observation.interrupted) {
    draft.overwrite(*entry.disk);
  } else if (RULE(torn_file_follows_disk, entry.disk)) {
    // It is unknown which bytes the writer has replaced. But the file may be a real edit, so it
    // must win against the version that the index had on disk.
    draft.follow(*entry.disk);
  } else if (RULE(upload_follows_synced_tombstone,
                  has_tombstone(entry) && survived_.covers(entry.live->dot) &&
                      !observation.interrupted && !folder_.was_never_scanned())) {
    // The path's deletion was synced before the power loss, so this file is a new upload, and must
    // win against it. A deletion that arrived after that sync does not count, because it may have
    // deleted this very file.
    draft.follow(*entry.live);
  }
  // If all members have lost the file's version in the power loss, each publishes what it finds. A
  // copy with data must then win against an empty one.
  if (needs_bytes(observation.content()))
    draft.date_after(draft.record.hlc, Lead::maybe_torn_bytes);
  return draft;
}

// During the recovery, a removal has a time only if it is certain; see ReadRunner::removal_time().
bool PowerLoss::may_be_lost(const PathObservation& observation) const {
  return (folder_.recovering || is_skipped(observation.path())) && observation.is_absent() &&
         !observation.seen.removed_ms && folder_.ledger.members.has_others();
}

void PowerLoss::on_observed(const PathObservation& observation) {
  if (observation.seen.state == Seen::busy || observation.seen.state == Seen::failed) {
    // The file could not be read during the recovery. Whenever it is read, it must still be treated
    // as possibly damaged or outdated.
    if (RULE(unread_file_stays_in_recovery, observation.may_be_torn) ||
        (observation.in_old_copy && observation.seen.state == Seen::failed))
      add_unread(observation.path());
  } else if (const auto read = unread_.extract(observation.path())) {
    folder_.env.save(read.mapped(), "");
  }
}

// Stores the path in the index under an unused name, and returns that name.
std::string PowerLoss::remember(const std::string& prefix, const std::string& path) {
  std::string name;
  do {
    name = prefix + std::to_string(next_slot_++);
  } while (!folder_.env.load(name).empty());
  folder_.env.save(name, path);
  return name;
}

void PowerLoss::add_unread(const std::string& path) {
  if (!unread_.contains(path) && unread_.size() < kMaxUnreadPaths)
    unread_.emplace(path, remember(unread_prefix(), path));
}

void PowerLoss::skip(const std::string& directory) {
  if (!skipped_.contains(directory) && skipped_.size() < kMaxUnreadPaths)
    skipped_.emplace(directory, remember(skipped_prefix(), directory));
}

bool PowerLoss::is_skipped(std::string_view path) const {
  for (; !skipped_.empty() && !path.empty(); path = parent_path(path)) {
    if (skipped_.contains(path)) return true;
  }
  return false;
}

void PowerLoss::on_scans_ended() {
  if (!folder_.scanned) return;
  std::erase_if(skipped_, [this](const auto& each) {
    const auto& [directory, name] = each;
    if (!folder_.problems.private_directory_at(directory).empty() ||
        folder_.table.is_being_scanned(directory))
      return false;
    folder_.env.discard(name);
    return true;
  });
}

// After each scan that follows the recovery, the paths that are still unread are read explicitly. A
// scan would not report one that matches the index, or one that is gone and was never in the index.
void PowerLoss::on_scan_finished() {
  if (!folder_.recovering) {
    for (const auto& [path, name] : unread_) folder_.table.mark(path);
    return;
  }
  end();
  folder_.env.info("the scan after the power loss has ended");
  if (const std::uint64_t files = std::exchange(lost_files_, 0); files > 0)
    folder_.env.warn("fetching " + counted(files, "missing file") +
                     " again, unless the other servers know of a deletion");
}

void PowerLoss::forget_all() {
  for (const auto& [path, name] : std::exchange(skipped_, {})) folder_.env.discard(name);
  for (const auto& [path, name] : std::exchange(unread_, {})) folder_.env.save(name, "");
  end();
}

void PowerLoss::end() {
  if (!std::exchange(folder_.recovering, false)) return;
  folder_.ledger.end_recovery(folder_.id);
  folder_.env.discard(index_behind_key(folder_.id));
}

}  // namespace syncline::core
