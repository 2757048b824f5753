#pragma once
#include "node/folder/generations.h"

// Tells whether a folder and the index are equally far. Loop thread; the caller commits the index.
namespace syncline {

enum class TreeOrigin : std::uint8_t {
  known,       // the index describes this tree, or no tree yet
  ahead,       // it is this tree, but the index has forgotten its latest changes
  copied,      // its files may be edits, but its gaps are no deletions
  old_copy,    // its files are no edits, and its gaps are no deletions
  unverified,  // a restore or new work: only an administrator can tell; never if disposable
};

// Changes nothing on the disk. Fails if the directory is not the folder at all, or like
// check_mounted_again(). The origin stays unverified until settle_origin(), or until the node's own
// marker is back. If the marker says nothing, this takes one stat of each known file.
Result<TreeOrigin> tree_origin(Index& index, FileSystem& fs, const FolderOptions& options);

enum class WhoIsRight : std::uint8_t { cluster, folder };
// Takes an administrator's word, and gives the folder a marker if it has none. The folder must be
// opened anew afterwards. Fails if the disk is known not to have been mounted again since a failed
// sync.
Status settle_origin(Index& index, FileSystem& fs, const FolderOptions& options, WhoIsRight who);

// Returns the line that offers both answers as commands.
std::string origin_question(const FolderOptions& options);

}  // namespace syncline
