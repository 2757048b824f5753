#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "node/server/control_socket.h"
#include "storage/kv/file.h"

namespace syncline {

// libuv 1.44 would truncate a long path silently.
static Status check_socket_path(const std::string& path) {
  constexpr std::size_t most = sizeof(sockaddr_un::sun_path) - 1;
  if (path.size() <= most) return {};
  return fail(
      Error::Code::refused,
      fmt::format(
          "{}: the path is too long for a socket ({} bytes, at most {}); use a shorter --home",
          path, path.size(), most));
}

Status bind_private_socket(uv_pipe_t& pipe, const std::string& path) {
  if (const Status good = check_socket_path(path); !good) return good;
  remove_socket(path);
  int error = -uv_pipe_bind(&pipe, path.c_str());  // libuv's codes are negated errno values
  if (error == 0 && ::chmod(path.c_str(), 0600) != 0) error = errno;
  if (error == 0) return {};
  return fail(is_no_space(error) ? Error::Code::full : Error::Code::io,
              fmt::format("{}: {}", path, std::strerror(error)));
}

void remove_socket(const std::string& path) {
  struct stat info{};
  if (::lstat(path.c_str(), &info) == 0 && S_ISSOCK(info.st_mode)) ::unlink(path.c_str());
}

}  // namespace syncline
