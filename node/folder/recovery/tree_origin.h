#pragma once
#include "node/folder/recovery/generations.h"
#include "storage/watch/scanner.h"

// When a folder is opened, these functions find out whether it is the directory tree that the index
// describes, or whether one of the two was restored or copied. They go by the folder's *marker*,
// the file .syncline/folder, whose mtime the node advances after each change (see generations.h).
// They tell how old a tree is, but not whose: the site can forge all that they read. See
// FolderOptions::open_directory for that. Call them on the loop thread; the caller commits the
// index.
namespace syncline {

enum class TreeOrigin : std::uint8_t {
  known,     // the index describes this tree, or no tree yet
  ahead,     // it is this tree, but the index has forgotten its latest changes
  copied,    // a copy: differing files may be edits, but missing files are not deletions
  old_copy,  // an outdated copy: neither differing nor missing files count as changes
  // Either a restored backup or intended changes; only an administrator can tell. A folder of
  // short-lived session files normally counts as `old_copy` instead.
  unverified,
};

// Determines the origin without changing the disk. Fails if the directory is not the folder at all,
// or if the disk was not mounted again after a failed fsync. The result `unverified` persists until
// settle_origin(), or until the node's own marker is back. If the marker is missing or
// inconclusive, this takes one stat of each known file.
Result<TreeOrigin> tree_origin(Index& index, FileSystem& fs, const FolderOptions& options);

// Returns a lookup that takes one stat in `fs` for each path, and keeps `fs` alive. Returns an
// empty one unless the origin is `copied`, because an old copy does not have the index's versions.
CopyLookup copy_lookup(TreeOrigin origin, std::shared_ptr<FileSystem> fs);

enum class WhoIsRight : std::uint8_t { cluster, folder };
// Records an administrator's decision whether the cluster's files or the folder's are right, and
// gives the folder a marker if it has none. The folder must be opened anew afterwards. Fails if an
// fsync has failed, and the disk is known not to have been mounted again since.
Status settle_origin(Index& index, FileSystem& fs, const FolderOptions& options, WhoIsRight who);

// Returns the message that asks the administrator for that decision, with the command for each
// answer.
std::string origin_question(const FolderOptions& options);

// Fails with Error::refused if the scan of a restored folder has met a private directory of root's
// in which the cluster has files. The site could not read those here, and a later scan would take
// the backup's files for new uploads.
Status check_old_copy_is_open(const Index& index, const FolderOptions& options,
                              const std::vector<ScanProblem>& problems);

}  // namespace syncline
