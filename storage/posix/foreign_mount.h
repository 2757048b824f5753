#pragma once
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

namespace syncline::posix {

// True if `name` in `directory` is a directory on another device than `own`: a mount point or a
// Btrfs subvolume. Call this before any stat() or open() of a name in a synced folder. Those block
// for as long as the server of an NFS or FUSE mount does not answer, while this asks only the
// kernel's cache. Returns false after any error, which the caller's next call then reports.
inline bool is_foreign_directory(int directory, const char* name, dev_t own) {
  constexpr int kFlags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC;
  struct statx found {};
  return ::statx(directory, name, kFlags, STATX_TYPE, &found) == 0 && S_ISDIR(found.stx_mode) &&
         makedev(found.stx_dev_major, found.stx_dev_minor) != own;
}

}  // namespace syncline::posix
