#include "storage/disk/quota_project_posix.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include <memory>

#include "storage/disk/file_posix.h"

namespace syncline::posix {
namespace {

// Leaves out a file with several names, which may be anybody's.
bool set_project(int fd, std::optional<std::uint32_t> project) {
  struct stat entry;
  fsxattr extended{};
  if (::fstat(fd, &entry) != 0 || (!S_ISDIR(entry.st_mode) && entry.st_nlink > 1) ||
      ::ioctl(fd, FS_IOC_FSGETXATTR, &extended) != 0)
    return false;
  extended.fsx_projid = project.value_or(0);
  extended.fsx_xflags &= ~std::uint32_t{FS_XFLAG_PROJINHERIT};
  if (project && S_ISDIR(entry.st_mode)) extended.fsx_xflags |= FS_XFLAG_PROJINHERIT;
  return ::ioctl(fd, FS_IOC_FSSETXATTR, &extended) == 0;
}

}  // namespace

std::optional<std::uint32_t> enforced_project(int directory) {
  fsxattr extended{};
  (void)::ioctl(directory, FS_IOC_FSGETXATTR, &extended);
  if ((extended.fsx_xflags & FS_XFLAG_PROJINHERIT) == 0) return std::nullopt;
  return extended.fsx_projid;
}

bool stop_enforcing_project(int directory) {
  const Fd opened(::openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  fsxattr extended{};
  if (::ioctl(opened.get(), FS_IOC_FSGETXATTR, &extended) != 0 ||
      (extended.fsx_xflags & FS_XFLAG_PROJINHERIT) == 0)
    return false;
  extended.fsx_xflags &= ~std::uint32_t{FS_XFLAG_PROJINHERIT};
  return ::ioctl(opened.get(), FS_IOC_FSSETXATTR, &extended) == 0;
}

bool follow_project(int folder, int store) {
  constexpr int kFlags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
  const auto project = enforced_project(folder);
  if (project) (void)::mkdirat(store, "staging", 0700);
  Fd opened(::openat(store, "staging", kFlags | O_DIRECTORY));
  if (enforced_project(opened.get()) == project) return true;
  const std::unique_ptr<DIR, int (*)(DIR*)> stream(::fdopendir(opened.get()), ::closedir);
  if (!stream) return false;
  const int staging = opened.release();
  while (const dirent* item = ::readdir(stream.get())) {
    const FileType type = type_of(staging, *item);
    if (item->d_name[0] != '.' && (type == FileType::file || type == FileType::directory))
      (void)set_project(Fd(::openat(staging, item->d_name, kFlags)).get(), project);
  }
  return set_project(staging, project);  // last, so that the next call goes on after a crash
}

}  // namespace syncline::posix
