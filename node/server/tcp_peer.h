#pragma once
#include <cstdint>
#include <optional>
#include <string>

namespace syncline {

struct TcpEndpoint {
  std::string ip;  // numeric, IPv4 or IPv6
  int port = 0;
};

// Asks the kernel which user owns the client's end of a connection. Returns nullopt if the client
// is on another machine or in another network namespace, or has closed its socket. Thread-safe.
std::optional<std::uint32_t> tcp_client_user(const TcpEndpoint& client, const TcpEndpoint& server);

}  // namespace syncline
