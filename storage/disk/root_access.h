#pragma once
#include "storage/disk/file_system.h"

// About the directory that open_file_system() has opened. `fs` must be on the real disk. All
// functions are thread-safe.
namespace syncline {

// Returns a path that leads to the directory that `fs` has open, for calls that take no descriptor.
// It is valid in this process while `fs` lives. On Windows this is the path by which the directory
// was opened.
std::string path_to_open_root(const FileSystem& fs);

// A directory in the path of a folder.
struct PathDirectory {
  FileStat stat;
  bool has_acl = false;  // then the group's bits of the mode may stand for other users, too
};

struct RootDirectory : PathDirectory {
  // When the directory was created, in nanoseconds since 1970; 0 if the disk does not say. No user
  // can set this time, so it tells the directory from a later one with the same inode number.
  std::int64_t birth_ns = 0;
  std::string location{};  // its absolute path without symlinks, when it was opened
  // The directories above it when it was opened, from the first in which another user can replace
  // the next name. Empty if no other user can make the path lead elsewhere.
  std::vector<PathDirectory> replaceable{};
};
// Describes the directory as it is now. Fails with Error::unsupported on Windows, where Syncline
// does not read owners. Blocks on the disk.
Result<RootDirectory> describe_root(const FileSystem& fs);

// Returns RootDirectory::location if the last FileSystem::check_root() has reached the directory
// through a symlink that open_file_system() would refuse. Otherwise returns "". Does not block.
std::string location_behind_unsafe_path(const FileSystem& fs);

// With `is_shared`, root's private directories (see FileSystem) stay closed even while only root
// can write to the folder. The site can change the folder's mode on another server, and that change
// is replicated, so the present mode alone must not open them.
void set_shared_with_site(FileSystem& fs, bool is_shared);

}  // namespace syncline
