// Decides which applies (jobs that bring a version to the disk) have to wait for a *group commit*,
// the periodic sync of the files and the index. An *undoable* apply does not wait. It keeps the old
// file until the next sync instead, so that the file can be put back after a power loss.
#include "node/replica/applier/applier.h"
#include "protocol/rule.h"

namespace syncline::core {

// Larger overwrites are not undoable. Otherwise each chunk that is appended to a growing upload
// would leave a whole copy of the old file on the disk for seconds.
constexpr std::uint64_t kMaxUndoableBytes = limits::inline_content_bytes;

// True for the changes that a user's next request may wait for: a small overwrite, a touch, and the
// removal or the rename of a file. These must not wait for a sync, because even one fsync takes
// half a second while a video is being written back. After a power loss, Folder::undo_forgotten()
// brings the old file back. A touch or a finished rename is not undone, but published as if an
// application had made it.
bool Applier::is_undoable(const Task& task, const PathEntry& entry) const {
  const Record& target = task.target;
  if (task.intent || target.cause != Cause::edit || folder_.recovering ||
      folder_.policy.receive_only() || folder_.settings.durability == DurabilityMode::strict)
    return false;
  if (!task.moved_from.empty()) return !is_on_disk(entry) && can_undo_at(task.moved_from);
  if (!shows_version(entry) || disk_kind(entry) != Kind::file || !can_undo_at(target.path))
    return false;
  const Content& old = entry.disk->state.content;
  if (same_bytes(old, target.content)) return same_but_for_mtime(old, target.content);
  // The file of a conflict's losing version may be replaced only after the conflict's record is
  // durable, or a power loss could leave no record of that version.
  if (folder_.index.conflict_needs(old.hash) && folder_.conflict_with(target.path, old.hash))
    return false;
  return target.content.kind == Kind::deleted ||
         (target.content.kind == Kind::file && target.content.size <= kMaxUndoableBytes);
}

// True if the change only gives the group or others more access to a directory.
static bool only_opens_directory(Content old, const Content& target) {
  old.mode |= target.mode & 0077;
  return old.kind == Kind::directory && same_but_for_mtime(old, target);
}

bool Applier::needs_sync(const Task& task, const PathEntry& entry) const {
  // After a power loss, an incomplete new file is normally published with so early a date that the
  // peers' complete version wins, and replaces it. A receive-only folder cannot publish, so even
  // its new files wait for the sync.
  if (folder_.policy.receive_only()) return true;
  if ((is_on_disk(entry) || !task.moved_from.empty()) && !is_undoable(task, entry)) return true;
  // If a change of a parent directory waits for the sync, wait with it. That change may restrict
  // the directory's permissions, and the new file must not be exposed before.
  if (awaiting_sync_.empty() && !RULE(file_waits_behind_resumed_directory, !resumable_.empty()))
    return false;
  for (auto above = parent_path(task.target.path); !above.empty(); above = parent_path(above)) {
    const auto other = tasks_.find(std::string(above));
    if (other == tasks_.end() || !other->second.intent || other->second.applying) continue;
    // `cp -a` and tar fill a private directory and then open it, while thousands of its files may
    // still be on their way. Those are exposed to nobody if they arrive first.
    if (!only_opens_directory(disk_state(folder_.peek(other->first)).content,
                              other->second.target.content))
      return true;
  }
  return false;
}

}  // namespace syncline::core
