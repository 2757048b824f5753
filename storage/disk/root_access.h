#pragma once
#include "storage/disk/file_system.h"

// Two ways to a folder's root beside open_file_system(). Both are thread-safe.
namespace syncline {

// Returns a path that leads to the directory that `fs` has open, for calls that take no descriptor.
// It is valid in this process while `fs` lives. `fs` must be on the real disk. On Windows this is
// the path by which the directory was opened.
std::string path_to_open_root(const FileSystem& fs);

// Like open_file_system(), but follows anybody's symlinks, so the site chooses the directory. Only
// open_marked_folder() may call it, which tests/lint/paths.py enforces.
Result<std::unique_ptr<FileSystem>> open_unchecked_root(const std::string& root);

}  // namespace syncline
