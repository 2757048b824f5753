#include "storage/disk/xattr_posix.h"

#include <linux/limits.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>

#include <cerrno>
#include <cstring>

#include "protocol/limits.h"
#include "storage/disk/acl.h"
#include "storage/disk/file_posix.h"

namespace syncline::posix {
namespace {

// Fills `out` by `call(buffer, size)`, and returns 0 or errno. The kernel allocates as much as it
// is offered, so the first attempt is small.
template <class Call>
int read_sized(Bytes& out, Call call) {
  char small[256];
  ssize_t size = call(small, sizeof small);
  if (size >= 0) {
    out.assign(small, static_cast<std::size_t>(size));
    return 0;
  }
  if (errno != ERANGE) return errno;
  out.resize(XATTR_SIZE_MAX);
  size = call(out.data(), out.size());
  if (size < 0) return errno;
  out.resize(static_cast<std::size_t>(size));
  return 0;
}

}  // namespace

Result<Xattrs> read_xattrs(int fd, std::string_view path) {
  Xattrs all;
  Bytes names, value;
  int error = read_sized(names, [&](char* to, std::size_t n) { return ::flistxattr(fd, to, n); });
  if (error == EOPNOTSUPP || error == ENOSYS) return all;
  if (error != 0) return os_error(error, "list the attributes of", path);
  std::size_t total = 0;
  for (const char* name = names.c_str(); name < names.c_str() + names.size();
       name += std::strlen(name) + 1) {
    const bool is_acl =
        std::strcmp(name, kAclXattr) == 0 || std::strcmp(name, kDefaultAclXattr) == 0;
    if (!is_acl && (!is_synced_xattr(name) || total > limits::metadata_bytes)) continue;
    error =
        read_sized(value, [&](char* to, std::size_t n) { return ::fgetxattr(fd, name, to, n); });
    if (error == ENODATA) continue;  // removed meanwhile
    if (error != 0) return os_error(error, "read the attributes of", path);
    if (!is_acl) total += std::strlen(name) + value.size();
    all[name] = value;
  }
  return all;
}

Status write_xattr(int fd, std::string_view path, const std::string& name,
                   std::optional<BytesView> value) {
  const int result = value ? ::fsetxattr(fd, name.c_str(), value->data(), value->size(), 0)
                           : ::fremovexattr(fd, name.c_str());
  const int error = errno;
  if (result == 0 || (!value && (error == ENODATA || error == EOPNOTSUPP || error == EINVAL)))
    return {};
  // ext4 also says ENOSPC if the attributes of one file exceed a block.
  struct statvfs disk;
  const bool too_large = error == E2BIG || error == ERANGE ||
                         (error == ENOSPC && ::fstatvfs(fd, &disk) == 0 && disk.f_bavail > 0);
  return owner_error(too_large ? EFBIG : error, "set the attributes of", path);
}

}  // namespace syncline::posix
