#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdio>
#include <cstring>
#include <filesystem>

#include "node/loop/child_process.h"

namespace syncline {

constexpr const char* kLaunch = "__launch";  // synclined __launch UID GID PROGRAM ARGUMENT...

// LMDB leaves its descriptors inheritable. Through them a child of another user
// could write to the index, or accept requests with tokens.
static bool close_all_on_exec() {
  std::error_code error;
  for (std::filesystem::directory_iterator at("/proc/self/fd", error), end; !error && at != end;
       at.increment(error)) {
    const int fd = std::atoi(at->path().filename().c_str());
    if (fd > STDERR_FILENO) ::fcntl(fd, F_SETFD, FD_CLOEXEC);
  }
  return !error;
}

Status ChildProcess::isolate(Options& options, uv_process_options_t& spawn) {
  std::vector<char> buffer(16 << 10);
  passwd entry{}, *user = nullptr;
  ::getpwnam_r(options.user.c_str(), &entry, buffer.data(), buffer.size(), &user);
  if (!user) return fail(Error::Code::not_found, "there is no user " + options.user);
  if (!close_all_on_exec()) return fail(Error::Code::io, "cannot read /proc/self/fd");
  spawn.cwd = "/";
  spawn.flags = UV_PROCESS_DETACHED;  // a session of its own
  // uv_spawn() waits for the exec(). The hook's user can delay that for ever, with SIGSTOP or a
  // lease on the program. So the first exec() is of our own program, and comes before the setuid().
  spawn.file = "/proc/self/exe";
  options.command.insert(
      options.command.begin(),
      {"synclined", kLaunch, std::to_string(user->pw_uid), std::to_string(user->pw_gid)});
  options.environment.insert(options.environment.end(),
                             {"PATH=/usr/local/bin:/usr/bin:/bin", "LANG=C.UTF-8",
                              "USER=" + options.user, std::string("HOME=") + user->pw_dir});
  return {};
}

// setuid() alone keeps the capabilities of a node that is not root.
static bool become_user(uid_t uid, gid_t gid) {
  if (uid != ::geteuid() && (::setgroups(0, nullptr) != 0 || ::setresgid(gid, gid, gid) != 0 ||
                             ::setresuid(uid, uid, uid) != 0))
    return false;
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3]{};
  return uid == 0 || ::syscall(SYS_capset, &header, none) == 0;
}

std::optional<int> ChildProcess::run_launcher(int argc, char** argv) {
  if (argc < 5 || std::strcmp(argv[1], kLaunch) != 0) return std::nullopt;
  const auto id = [&](int at) { return static_cast<uid_t>(std::strtoul(argv[at], nullptr, 10)); };
  if (become_user(id(2), id(3))) {
    ::execv(argv[4], argv + 4);
    std::fprintf(stderr, "%scannot run %s: %s\n", kLauncherSays.data(), argv[4],
                 std::strerror(errno));
  } else {
    std::fprintf(
        stderr,
        "%sSyncline lacks CAP_SETUID and CAP_SETGID; under systemd, run: syncline restart\n",
        kLauncherSays.data());
  }
  return kNotLaunched;
}

void ChildProcess::kill_group(uv_process_t& process) { ::kill(-process.pid, SIGKILL); }

}  // namespace syncline
