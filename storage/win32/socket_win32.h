#pragma once
#include <utility>

#include "storage/win32/system_win32.h"

namespace syncline::win32 {

// A non-blocking UDP socket that child processes do not inherit. The event loop can wait only for
// sockets on Windows, so one also stands in where Linux has an eventfd or a timerfd. Thread-safe.
class UdpSocket {
 public:
  // Fails with Error::exists if the port is in use. The message is the bare reason.
  static Result<UdpSocket> bind(const sockaddr_storage& address);
  static Result<UdpSocket> bind_loopback();
  UdpSocket(UdpSocket&& other) noexcept
      : socket_(std::exchange(other.socket_, INVALID_SOCKET)), local_(other.local_) {}
  ~UdpSocket();

  SOCKET get() const { return socket_; }
  int fd() const { return static_cast<int>(socket_); }  // a handle has 32 significant bits
  const sockaddr_storage& local() const { return local_; }
  void set_option(int level, int name, int value) const;
  // Makes the socket readable, with a datagram of kWakeBytes.
  void wake() const;
  static constexpr int kWakeBytes = 1;

 private:
  explicit UdpSocket(SOCKET socket) : socket_(socket) {}
  SOCKET socket_;
  sockaddr_storage local_{};
};

// Waits for POLLIN or POLLOUT on any kind of socket. Returns false when the time is over.
bool poll_socket(SOCKET socket, short events, int timeout_ms);

}  // namespace syncline::win32
