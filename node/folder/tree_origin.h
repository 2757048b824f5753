#pragma once
#include "storage/folder/folder.h"
#include "storage/index/index.h"

// Tells the tree that the index describes from a backup, a snapshot or a copy in its place. The
// index remembers the marker's inode and mtime for that. Loop thread; the caller commits the index.
namespace syncline {

enum class TreeOrigin : std::uint8_t {
  known,     // the index describes this tree, or no tree yet
  replaced,  // its old files are no edits, and its gaps are no deletions
  unsynced,  // a sync has failed, so anything in it may be lost
};

TreeOrigin tree_origin(const Index& index, FolderId id, Folder& folder);
// Renews the marker, so that every earlier copy counts as `replaced`. Ignores errors of the disk.
void mark_tree_known(Index& index, FolderId id, Folder& folder);
void mark_tree_unsynced(Index& index, FolderId id);
// Makes any tree count as `known`.
void clear_tree_mark(Index& index, FolderId id);

}  // namespace syncline
