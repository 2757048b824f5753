#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>

#include "cli/system.h"
#include "protocol/limits.h"
#include "protocol/text/text.h"
#include "storage/posix/fd.h"

namespace syncline {
namespace {

using Clock = std::chrono::steady_clock;

// Returns false on a timeout.
bool is_ready(int socket, short events, Clock::time_point until) {
  for (;;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now()).count();
    pollfd wanted{socket, events, 0};
    const int n = ::poll(&wanted, 1, static_cast<int>(std::clamp<decltype(left)>(left, 0, 60'000)));
    if (n > 0) return true;
    if (n == 0 && left <= 60'000) return false;
    if (n < 0 && errno != EINTR) return true;  // the next call on the socket tells what is wrong
  }
}

std::unexpected<Error> not_running(const std::string& home, const std::string& path) {
  const std::string root_home = *default_home(/*root=*/true, nullptr, nullptr);
  if (!user_is_root() && ::access(home.c_str(), F_OK) != 0 &&
      ::access(root_home.c_str(), F_OK) == 0)
    return no_permission(fmt::format(
        "Syncline runs as root on this server ({}); run this command with sudo", root_home));
  if (::access((home + "/cluster").c_str(), F_OK) != 0 && errno == ENOENT) return no_node(home);
  return fail(Error::Code::refused,
              fmt::format("Syncline is not running (no answer at {}); start it with: {}", path,
                          home == root_home ? "systemctl start synclined"
                                            : "syncline run --home " + shell_word(home)));
}
std::unexpected<Error> hung_up(const std::string& path) {
  return fail(Error::Code::io,
              fmt::format("Syncline closed the connection ({}); see: syncline doctor", path));
}
std::unexpected<Error> too_slow() {
  return fail(Error::Code::timed_out,
              "Syncline does not answer in time; see its log: journalctl -u synclined");
}

}  // namespace

Result<std::string> ask_node(const std::string& home, std::string line, std::uint64_t timeout_ms) {
  const std::string path = home + "/control.sock";
  const auto until = Clock::now() + std::chrono::milliseconds(timeout_ms);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path)
    return fail(Error::Code::refused,
                fmt::format("{}: the path is too long for a socket; use a shorter --home", path));
  std::memcpy(address.sun_path, path.c_str(), path.size() + 1);

  const posix::Fd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (socket.get() < 0)
    return fail(Error::Code::io, fmt::format("cannot create a socket: {}", std::strerror(errno)));
  if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    if (errno == EACCES || errno == EPERM)
      return no_permission(fmt::format("{}: {}: use sudo, or run as the user that runs Syncline",
                                       path, std::strerror(errno)));
    return not_running(home, path);
  }
  ::fcntl(socket.get(), F_SETFL, O_NONBLOCK);

  line += '\n';
  for (std::string_view rest = line; !rest.empty();) {
    if (!is_ready(socket.get(), POLLOUT, until)) return too_slow();
    const ssize_t n = ::send(socket.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
    if (n < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    if (n < 0) return hung_up(path);
    rest.remove_prefix(static_cast<std::size_t>(n));
  }
  std::string answer;
  std::array<char, 64 * 1024> piece;
  for (;;) {
    if (!is_ready(socket.get(), POLLIN, until)) return too_slow();
    const ssize_t n = ::recv(socket.get(), piece.data(), piece.size(), 0);
    if (n < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    if (n <= 0) return hung_up(path);
    const std::string_view got(piece.data(), static_cast<std::size_t>(n));
    const std::size_t end = got.find('\n');
    answer += got.substr(0, end);
    if (end != std::string_view::npos) return answer;
    if (answer.size() > limits::control_reply_bytes)
      return fail(Error::Code::full, "Syncline's answer is too long");
  }
}

}  // namespace syncline
