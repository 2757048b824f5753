#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>

#include "node/server/tcp_socket.h"

namespace syncline::tcp {

Socket open_listener(int family) {
  const Socket listener = ::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int yes = 1;
  if (listener != kNoSocket) ::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  return listener;
}

Socket accept(Socket listener) {
  return ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
}

void wake_acceptor(Socket listener) { ::shutdown(listener, SHUT_RDWR); }

bool wait(Socket socket, Ready wanted, int timeout_ms) {
  pollfd waited{socket, static_cast<short>(wanted == Ready::to_read ? POLLIN : POLLOUT), 0};
  return ::poll(&waited, 1, timeout_ms) > 0;
}

ssize_t receive(Socket socket, std::span<char> into) {
  return ::recv(socket, into.data(), into.size(), 0);
}

ssize_t send(Socket socket, std::span<const char> bytes) {
  return ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
}

void close(Socket socket) {
  ::shutdown(socket, SHUT_RDWR);
  ::close(socket);
}

int last_error() { return uv_translate_sys_error(errno); }

}  // namespace syncline::tcp
