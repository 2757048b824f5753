#include "node/loop/child_process.h"

namespace syncline {

// Windows starts a program as another user only with that user's password. libuv adds PATH,
// SYSTEMROOT and the like to the environment by itself.
Status ChildProcess::isolate(Options& options, uv_process_options_t& spawn) {
  uv_passwd_t account{};
  if (const int error = uv_os_get_passwd(&account))
    return fail(Error::Code::io, uv_strerror(error));
  const std::string own = account.username;
  uv_os_free_passwd(&account);
  if (options.user != own)
    return fail(Error::Code::unsupported,
                "on Windows the user must be the one that runs Syncline, " + own);
  spawn.flags = UV_PROCESS_WINDOWS_HIDE;
  return {};
}

std::optional<int> ChildProcess::run_launcher(int, char**) { return std::nullopt; }

void ChildProcess::kill_group(uv_process_t& process) { uv_process_kill(&process, SIGKILL); }

}  // namespace syncline
