#pragma once
#include "protocol/bytes.h"

// SELinux labels, which are the extended attribute `security.selinux`. The descriptors may be
// opened with O_PATH, also on a symlink. The functions block on the disk, and are thread-safe.
namespace syncline::posix {

// Returns "" if the entry has no label, or if it cannot be read.
Bytes read_label(int fd);

// Returns the former label, or "" if nothing was changed.
Bytes change_label(int fd, const Bytes& label);

}  // namespace syncline::posix
