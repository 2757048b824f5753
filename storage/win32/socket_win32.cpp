#include "storage/win32/socket_win32.h"

#include <mswsock.h>
#include <ws2tcpip.h>

namespace syncline::win32 {

static int size_of(const sockaddr_storage& address) {
  return address.ss_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
}

Result<UdpSocket> UdpSocket::bind(const sockaddr_storage& address) {
  UdpSocket out(::WSASocketW(address.ss_family, SOCK_DGRAM, 0, nullptr, 0,
                             WSA_FLAG_OVERLAPPED | WSA_FLAG_NO_HANDLE_INHERIT));
  if (out.get() == INVALID_SOCKET) return fail(Error::Code::io, error_text(::GetLastError()));
  out.set_option(SOL_SOCKET, SO_EXCLUSIVEADDRUSE, 1);
  if (address.ss_family == AF_INET6) out.set_option(IPPROTO_IPV6, IPV6_V6ONLY, 0);
  // Otherwise a datagram to a dead peer fails a later receive.
  DWORD off = 0, returned = 0;
  ::WSAIoctl(out.get(), SIO_UDP_CONNRESET, &off, sizeof off, nullptr, 0, &returned, nullptr,
             nullptr);
  u_long on = 1;
  int size = sizeof out.local_;
  if (::ioctlsocket(out.get(), FIONBIO, &on) == 0 &&
      ::bind(out.get(), reinterpret_cast<const sockaddr*>(&address), size_of(address)) == 0 &&
      ::getsockname(out.get(), reinterpret_cast<sockaddr*>(&out.local_), &size) == 0)
    return out;
  if (::GetLastError() == WSAEADDRINUSE) return fail(Error::Code::exists, "the port is in use");
  return fail(Error::Code::io, error_text(::GetLastError()));
}

Result<UdpSocket> UdpSocket::bind_loopback() {
  sockaddr_storage address{};
  address.ss_family = AF_INET;
  reinterpret_cast<sockaddr_in&>(address).sin_addr.s_addr = ::htonl(INADDR_LOOPBACK);
  return bind(address);
}

UdpSocket::~UdpSocket() {
  if (socket_ != INVALID_SOCKET) ::closesocket(socket_);
}

void UdpSocket::set_option(int level, int name, int value) const {
  ::setsockopt(socket_, level, name, reinterpret_cast<const char*>(&value), sizeof value);
}

void UdpSocket::wake() const {
  sockaddr_storage self = local_;
  auto& v4 = reinterpret_cast<sockaddr_in&>(self).sin_addr.s_addr;
  auto& v6 = reinterpret_cast<sockaddr_in6&>(self).sin6_addr;
  if (self.ss_family == AF_INET && v4 == INADDR_ANY) v4 = ::htonl(INADDR_LOOPBACK);
  if (self.ss_family == AF_INET6 && IN6_IS_ADDR_UNSPECIFIED(&v6)) v6 = in6addr_loopback;
  ::sendto(socket_, "", kWakeBytes, 0, reinterpret_cast<sockaddr*>(&self), size_of(self));
}

bool poll_socket(SOCKET socket, short events, int timeout_ms) {
  WSAPOLLFD wanted{socket, events, 0};
  return ::WSAPoll(&wanted, 1, timeout_ms) > 0;
}

}  // namespace syncline::win32
