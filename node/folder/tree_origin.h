#pragma once
#include "node/folder/folder_context.h"
#include "storage/folder/marker.h"

// Tells whether a folder and the index are equally far. Loop thread; the caller commits the index.
//
// The marker's mtime is the folder's *stamp*. It advances after every change of the tree. The index
// holds the marker's inode, the last stamp and the next one. The marker is stamped first, and a
// group commit syncs the folder first. So no crash leaves a folder with less than the last stamp.
// A stamp is committed as the next one before it is used. So only a power loss leaves more.
namespace syncline {

inline constexpr std::int64_t kRsyncTimeNs = 1'000'000'000;  // rsync compares whole seconds

enum class TreeOrigin : std::uint8_t {
  known,     // the index describes this tree, or no tree yet
  ahead,     // it is this tree, but the index has forgotten its latest changes
  copied,    // a copy of the tree as the index knows it; its gaps are no deletions
  old_copy,  // its files are no edits, and its gaps are no deletions
  unsynced,  // a sync has failed, so anything in it may be lost
};

// Changes nothing on the disk. Fails if only an administrator can tell what the directory is. An
// application can cause that, but it cannot make the tree pass for a copy.
Result<TreeOrigin> tree_origin(const Index& index, FileSystem& fs, const FolderOptions& options);

// Stamps the marker, so that every earlier copy is an old one. Writes it anew if a program has
// removed or changed it. The caller knows that `fs` is the tree of the index, and has opened its
// store.
Status mark_tree_known(Index& index, FileSystem& fs, const FolderOptions& options);
// True if the marker is as mark_tree_known() has left it.
bool is_marker_intact(const Index& index, FolderId id, const Result<Marker>& found);
void mark_tree_unsynced(Index& index, FolderId id);
// Makes the tree count as an old copy when it is opened next.
void mark_tree_old(Index& index, FolderId id);
// Makes any tree with a marker count as `known`.
void clear_tree_mark(Index& index, FolderId id);

// What the index knows of the marker. Times are nanoseconds since 1970.
struct Stamps {
  std::uint64_t inode = 0;
  std::int64_t last_ns = 0, next_ns = 0;
  bool operator==(const Stamps&) const = default;
};
// Returns nullopt while the index describes no tree.
std::optional<Stamps> known_stamps(const Index& index, FolderId id);
// True while the next stamp must not be used: after a kill, it would pass for a restored index.
bool next_stamp_awaits_commit(const Index& index, FolderId id);
// Records what the marker shows after it was stamped with `stamp_ns`. Returns false if the disk has
// cut that stamp short. The next one is coarser then.
bool record_stamp(Index& index, FolderId id, const Marker& marker, std::int64_t stamp_ns,
                  std::int64_t now_ns);
// Moves the next stamp into a later second than the last one. rsync compares whole seconds, and
// would not restore the marker of a backup that has the same second.
void skip_to_next_second(Index& index, FolderId id);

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
