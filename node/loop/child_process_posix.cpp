#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <unistd.h>

#include <filesystem>

#include "node/loop/child_process.h"

namespace syncline {

// LMDB and cpp-httplib leave their descriptors inheritable. Through them a child of another user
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
  if (user->pw_uid != ::geteuid()) {
    spawn.flags |= UV_PROCESS_SETUID | UV_PROCESS_SETGID;  // libuv also drops the other groups
    spawn.uid = user->pw_uid, spawn.gid = user->pw_gid;
  }
  options.environment.insert(options.environment.end(),
                             {"PATH=/usr/local/bin:/usr/bin:/bin", "LANG=C.UTF-8",
                              "USER=" + options.user, std::string("HOME=") + user->pw_dir});
  return {};
}

void ChildProcess::kill_group(uv_process_t& process) { ::kill(-process.pid, SIGKILL); }

}  // namespace syncline
