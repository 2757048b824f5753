#include "storage/disk/label_posix.h"

#include <sys/xattr.h>

#include <array>

#include "storage/posix/access.h"

namespace syncline::posix {

constexpr const char* kLabelXattr = "security.selinux";

// fgetxattr() and fsetxattr() refuse O_PATH, so both functions go through /proc.
Bytes read_label(int fd) {
  std::array<char, 4096> label;  // a label can list hundreds of categories
  const ssize_t size =
      ::getxattr(path_through(fd).c_str(), kLabelXattr, label.data(), label.size());
  return size > 0 ? Bytes(label.data(), static_cast<std::size_t>(size)) : Bytes();
}

Bytes change_label(int fd, const Bytes& label) {
  const Bytes former = read_label(fd);
  // A policy that forbids relabelling would log each attempt, even one that changes nothing.
  if (former == label) return {};
  const bool is_set =
      ::setxattr(path_through(fd).c_str(), kLabelXattr, label.data(), label.size(), 0) == 0;
  return is_set ? former : Bytes();
}

}  // namespace syncline::posix
