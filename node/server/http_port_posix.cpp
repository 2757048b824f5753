#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>

#include "node/server/http_port.h"

namespace syncline::http_port {

void make_exclusive(uv_os_fd_t) {}  // every listening socket is

bool share(uv_os_fd_t socket) {
  const int yes = 1;
  return ::setsockopt(socket, SOL_SOCKET, SO_REUSEPORT, &yes, sizeof yes) == 0;
}

std::size_t raise_open_files(std::size_t wanted) {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  const rlimit raised{std::clamp<rlim_t>(wanted, limit.rlim_cur, limit.rlim_max), limit.rlim_max};
  return ::setrlimit(RLIMIT_NOFILE, &raised) == 0 ? raised.rlim_cur : limit.rlim_cur;
}

}  // namespace syncline::http_port
