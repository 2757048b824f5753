#include "node/server/tcp_socket.h"

#include "storage/win32/socket_win32.h"

namespace syncline::tcp {

// SO_REUSEADDR would let any user take over the port.
Socket open_listener(int family) {
  const Socket listener = ::WSASocketW(family, SOCK_STREAM, 0, nullptr, 0,
                                       WSA_FLAG_OVERLAPPED | WSA_FLAG_NO_HANDLE_INHERIT);
  if (listener == kNoSocket) return listener;
  u_long yes = 1;
  ::setsockopt(listener, SOL_SOCKET, SO_EXCLUSIVEADDRUSE, reinterpret_cast<char*>(&yes),
               sizeof yes);
  ::ioctlsocket(listener, FIONBIO, &yes);  // accepted sockets inherit this
  return listener;
}

Socket accept(Socket listener) {
  constexpr int patience_ms = 200;
  wait(listener, Ready::to_read, patience_ms);
  const Socket socket = ::accept(listener, nullptr, nullptr);
  if (socket != kNoSocket)
    ::SetHandleInformation(reinterpret_cast<HANDLE>(socket), HANDLE_FLAG_INHERIT, 0);
  return socket;
}

void wake_acceptor(Socket) {}  // accept() gives up by itself

bool wait(Socket socket, Ready wanted, int timeout_ms) {
  return win32::poll_socket(socket, wanted == Ready::to_read ? POLLIN : POLLOUT, timeout_ms);
}

ssize_t receive(Socket socket, std::span<char> into) {
  return ::recv(socket, into.data(), static_cast<int>(into.size()), 0);
}

ssize_t send(Socket socket, std::span<const char> bytes) {
  return ::send(socket, bytes.data(), static_cast<int>(bytes.size()), 0);
}

void close(Socket socket) {
  ::shutdown(socket, SD_SEND);
  ::closesocket(socket);
}

int last_error() { return uv_translate_sys_error(::WSAGetLastError()); }

}  // namespace syncline::tcp
