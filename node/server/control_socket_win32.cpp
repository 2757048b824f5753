#include "node/server/control_socket.h"

#include <fmt/format.h>
#include <sodium.h>

#include "storage/win32/security_win32.h"

namespace syncline {

// The name is random, because any user could take a known name before the node starts. Until the
// ACL is set, the default one lets others read but not send a request.
Status bind_private_socket(uv_pipe_t& pipe, const std::string& path) {
  const std::string name =
      fmt::format(R"(\\.\pipe\syncline-{:08x}{:08x})", randombytes_random(), randombytes_random());
  uv_os_fd_t handle = nullptr;
  int error = uv_pipe_bind(&pipe, name.c_str());
  if (error == 0) error = uv_fileno(reinterpret_cast<uv_handle_t*>(&pipe), &handle);
  if (error != 0) return fail(Error::Code::io, fmt::format("{}: {}", name, uv_strerror(error)));
  if (!win32::make_private(handle)) return win32::os_error(::GetLastError(), "protect", name);
  const auto file = win32::open_path(path, GENERIC_WRITE, CREATE_ALWAYS, win32::private_security());
  if (!file) return std::unexpected(file.error());
  return win32::write_at(file->get(), 0, name, path);
}

void remove_socket(const std::string& path) { ::DeleteFileW(win32::widen_path(path).c_str()); }

}  // namespace syncline
