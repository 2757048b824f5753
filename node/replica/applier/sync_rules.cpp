// Decides which applies have to wait for a group commit.
#include "node/replica/applier/applier.h"

namespace syncline::core {

// A larger overwrite waits for the disk. Or each chunk that is appended to a growing upload would
// leave a whole copy in staging for seconds.
constexpr std::uint64_t kMaxUndoableBytes = limits::inline_content_bytes;

// True for what a visitor's next request may wait for: a small overwrite, a touch, and the removal
// or the rename of a file. These do not wait for the disk: behind a video even one fsync takes half
// a second. After a power loss, Folder::undo_forgotten() brings the old file back. A touch and a
// finished rename stay, and count as an application's.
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
  // A loser leaves the tree only after the disk has its conflict.
  if (folder_.index.conflict_needs(old.hash) && folder_.conflict_with(target.path, old.hash))
    return false;
  return target.content.kind == Kind::deleted ||
         (target.content.kind == Kind::file && target.content.size <= kMaxUndoableBytes);
}

bool Applier::needs_sync(const Task& task, const PathEntry& entry) const {
  // A receive-only folder cannot publish a torn file and let it lose. So its new paths wait, too.
  if (folder_.policy.receive_only()) return true;
  if ((is_on_disk(entry) || !task.moved_from.empty()) && !is_undoable(task, entry)) return true;
  // An upload must not overtake the change that closes its directory.
  for (auto above = parent_path(task.target.path); !above.empty() && !awaiting_sync_.empty();
       above = parent_path(above)) {
    const auto other = tasks_.find(std::string(above));
    if (other != tasks_.end() && other->second.intent && !other->second.applying) return true;
  }
  return false;
}

}  // namespace syncline::core
