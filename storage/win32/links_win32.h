#pragma once
#include <filesystem>

#include "storage/win32/system_win32.h"

// Junctions and symlinks in a path that is opened by its name. All functions block on the disk, and
// are thread-safe.
namespace syncline::win32 {

// Opens a link itself instead of its target, for is_link() and Security. Empty on failure.
Handle open_unfollowed(const std::filesystem::path& path);
bool is_link(const Handle& entry);

// Fails with Error::refused if a name in `path` is a link without a trusted owner. Whoever can
// write to a directory on the way may still put a link there afterwards.
Status check_no_foreign_link(const std::filesystem::path& path);

}  // namespace syncline::win32
