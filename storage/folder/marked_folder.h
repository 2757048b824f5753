#pragma once
#include "storage/folder/folder.h"

namespace syncline {

// Opens a folder that has been set up before. Like open_file_system(), but another user's symlink
// may lead to it, because a deploy or a `chown -R` can give a symlink away at any time. The
// directory must then have the marker of `identity`, from this node or from the directory's owner.
// The site can forge that only in a directory of its own. Blocks on the disk; thread-safe.
Result<std::unique_ptr<FileSystem>> open_marked_folder(const std::string& path,
                                                       const Folder::Identity& identity);

}  // namespace syncline
