#pragma once
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace syncline::posix {

// What this process may do to the files of other users. Root may lack these rights, and another
// user may have them.
struct Privileges {
  bool reads_private_files = false;
  bool overrides_modes = false;  // no mode locks it out
  bool acts_as_owner = false;    // may set modes and times, and use O_NOATIME
  bool sets_owners = false;      // may give a file away, and still work on it
};

// Asks the kernel for the effective capabilities. Thread-safe.
inline Privileges read_privileges() {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3]{};
  if (::syscall(SYS_capget, &header, sets) != 0) return {.reads_private_files = true};
  const auto has = [&](int capability) { return (sets[0].effective >> capability & 1) != 0; };
  // Without any capability, root still owns the system's secrets.
  return {
      .reads_private_files = has(CAP_DAC_OVERRIDE) || has(CAP_DAC_READ_SEARCH) || ::geteuid() == 0,
      .overrides_modes = has(CAP_DAC_OVERRIDE),
      .acts_as_owner = has(CAP_FOWNER),
      .sets_owners = has(CAP_CHOWN) && has(CAP_FOWNER) && has(CAP_DAC_OVERRIDE)};
}

}  // namespace syncline::posix
