#pragma once
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <sys/xattr.h>

#include <fstream>
#include <string>

#include "storage/posix/fd.h"

// Says who controls an open directory. Descriptors may have been opened with O_PATH. All functions
// are thread-safe, and those with a descriptor block on the disk.
namespace syncline::posix {

// Returns a path that leads to the open file for as long as `fd` is open, whatever is renamed.
inline std::string path_through(int fd) { return "/proc/self/fd/" + std::to_string(fd); }

inline bool is_roots_or_ours(uid_t user) { return user == 0 || user == ::geteuid(); }

// True if only root and this process's user can write to the directory. An ACL that lets somebody
// else write shows in the group's bits.
inline bool is_closed_to_others(const struct stat& directory) {
  return is_roots_or_ours(directory.st_uid) && (directory.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

inline bool has_acl(int fd) {
  return ::getxattr(path_through(fd).c_str(), "system.posix_acl_access", nullptr, 0) > 0;
}

// True if nobody but root has `right` on the entry `name` of `parent`, whose status is `entry`.
// `right` is S_IWOTH or S_IXOTH. The group root counts as root.
inline bool only_root_has(mode_t right, int parent, const char* name, const struct stat& entry) {
  constexpr int kOthersToGroup = 3;
  if (entry.st_uid != 0 || (entry.st_mode & right) != 0) return false;
  if ((entry.st_mode & (right << kOthersToGroup)) == 0) return true;
  return entry.st_gid == 0 &&
         !has_acl(Fd(::openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC)).get());
}

// True if `fd`, which is on `device`, belongs to a FUSE file system that another user has mounted.
// That user's program makes up all owners and modes there. The kernel shows who that is as the
// mount option user_id; see proc_pid_mountinfo(5) and fuse(4).
inline bool is_on_foreign_fuse_mount(int fd, dev_t device) {
  constexpr int kFuseMagic = 0x65735546;  // the kernel's headers have it only from 5.17 on
  struct statfs mount{};
  if (major(device) != 0 || ::fstatfs(fd, &mount) != 0 || mount.f_type != kFuseMagic) return false;
  const std::string wanted = "0:" + std::to_string(minor(device));
  std::ifstream mounts("/proc/self/mountinfo");
  for (std::string id, parent, number, rest;
       mounts >> id >> parent >> number && std::getline(mounts, rest);) {
    if (number != wanted) continue;
    // The user chooses the mount's names, but not its options, which come last. virtiofs has the
    // type of FUSE without this option, and only root can mount it.
    const std::string options = rest.substr(rest.rfind(' ') + 1);
    const std::string_view option = ",user_id=";
    const std::size_t at = options.find(option);
    return at != options.npos &&
           !is_roots_or_ours(static_cast<uid_t>(std::stoul(options.substr(at + option.size()))));
  }
  return true;
}

}  // namespace syncline::posix
