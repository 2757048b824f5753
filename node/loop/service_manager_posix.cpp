#include "node/loop/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string_view>

#include "node/loop/log.h"

namespace syncline {

void notify_ready() {
  const char* const given = std::getenv("NOTIFY_SOCKET");
  const std::string_view path = given ? given : "";
  sockaddr_un address{};
  if (path.empty() || path.size() >= sizeof address.sun_path) return;
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, path.data(), path.size());
  // An abstract name has no terminator: the address length ends it.
  if (path.front() == '@') address.sun_path[0] = '\0';
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  constexpr std::string_view ready = "READY=1";
  (void)::sendto(fd, ready.data(), ready.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address), size);
  ::close(fd);
}

void notify_failure(const std::string& message) {
  append_to_log([message] { std::fprintf(stderr, "synclined: %s\n", message.c_str()); });
}

void on_service_stop(std::function<void()>) {}
std::optional<int> run_service_command(int, char**, int (*)(const char*)) { return std::nullopt; }

}  // namespace syncline
