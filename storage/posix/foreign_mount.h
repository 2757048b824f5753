#pragma once
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <cerrno>
#include <cstdio>
#include <string_view>

namespace syncline::posix {

// True if `name` in `directory` is a directory that is a mount point, or is on another device than
// `own`, as a Btrfs subvolume is. Linux before 5.8 does not show a bind mount here. Call this
// before any stat() or open() of a name in a synced folder. Those block for as long as the server
// of an NFS or FUSE mount does not answer, while this asks only the kernel's cache. Returns false
// after any error, which the caller's next call then reports.
inline bool is_foreign_directory(int directory, const char* name, dev_t own) {
  constexpr int kFlags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC;
  struct statx found{};
  if (::statx(directory, name, kFlags, STATX_TYPE, &found) != 0 || !S_ISDIR(found.stx_mode))
    return false;
  return makedev(found.stx_dev_major, found.stx_dev_minor) != own ||
         ((found.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 && std::string_view(name) != ".");
}

// True if the two open directories are on different mounts, even of the same file system. Every
// kernel compares the mounts before it refuses to rename ".".
inline bool are_on_different_mounts(int a, int b) {
  return ::renameat(a, ".", b, ".") != 0 && errno == EXDEV;
}

// True if the open file or directory, which was found in `parent`, is mounted there. Linux before
// 5.8 tells that only of a directory.
inline bool is_mounted_in(int parent, int entry) {
  struct statx found{};
  if (::statx(entry, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE, &found) != 0 ||
      S_ISDIR(found.stx_mode))
    return are_on_different_mounts(parent, entry);
  return (found.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

}  // namespace syncline::posix
