#pragma once
#include "node/folder/folder_context.h"
#include "storage/folder/marker.h"

// Tells the tree that the index describes from a backup, a snapshot or a copy in its place. The
// index remembers the marker's inode and mtime for that. Loop thread; the caller commits the index.
namespace syncline {

enum class TreeOrigin : std::uint8_t {
  known,     // the index describes this tree, or no tree yet
  replaced,  // its old files are no edits, and its gaps are no deletions
  unsynced,  // a sync has failed, so anything in it may be lost
};

// Changes nothing on the disk. Fails if only an administrator can tell what the directory is. An
// application can cause that, but it cannot cause TreeOrigin::replaced.
Result<TreeOrigin> tree_origin(const Index& index, FileSystem& fs, const FolderOptions& options);

// Renews the marker, so that every earlier copy counts as `replaced`. Writes it anew if a program
// has removed or changed it. The caller knows that `fs` is the tree of the index, and has opened
// its store.
Status mark_tree_known(Index& index, FileSystem& fs, const FolderOptions& options);
// True if the marker is as mark_tree_known() has left it.
bool is_marker_intact(const Index& index, FolderId id, const Result<Marker>& found);
void mark_tree_unsynced(Index& index, FolderId id);
// Makes any tree with a marker count as `known`.
void clear_tree_mark(Index& index, FolderId id);

// Returns the mtime that makes a new marker stand for a restored backup.
std::int64_t oldest_marker_ns(const Index& index, FolderId id);

// How the first files that the index knows look on the disk now.
struct FileSample {
  std::size_t known = 0, present = 0;
  std::size_t same_inode = 0;  // and the same size
  std::size_t untouched = 0;
  std::size_t older = 0;  // their mtime has gone back
};
FileSample sample_files(const Index& index, FileSystem& fs, FolderId id);

}  // namespace syncline
