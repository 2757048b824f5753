#pragma once
#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/bytes.h"
#include "protocol/error.h"

namespace syncline {

// An IP address and a UDP port. IPv4 is kept in its IPv6-mapped form (::ffff:a.b.c.d), so that
// there is one kind of address.
struct Endpoint {
  std::array<std::uint8_t, 16> ip{};
  std::uint16_t port = 0;
  std::uint32_t scope = 0;  // the interface of a link-local IPv6 address

  auto operator<=>(const Endpoint&) const = default;
  bool is_v4() const;
  bool is_loopback() const;
  bool is_any() const;  // 0.0.0.0 or ::
  // Returns the key for per-host rate limits: the IPv4 address or the IPv6 /64.
  Bytes rate_source() const;
  Bytes key() const;  // a unique encoding of the endpoint
};

std::string to_string(const Endpoint& endpoint);  // "1.2.3.4:5" or "[2001:db8::1]:5"

// A parsed "HOST:PORT" or "[V6]:PORT". An empty host or "*" means every address.
struct HostPort {
  std::string host;
  std::uint16_t port = 0;
};
Result<HostPort> parse_host_port(const std::string& text);

// Returns nullopt if the host is a name rather than an IP address. Never blocks.
std::optional<Endpoint> numeric_endpoint(const HostPort& address);
// Sorts HOST:PORT texts by the leading bytes that their IP address shares with one of `others`,
// most first. On a tie IPv4 comes before IPv6. Otherwise the order stays.
void sort_by_nearness(std::vector<std::string>& addresses, const std::vector<std::string>& others);
// Returns at most limits::resolved_addresses from the system's resolver. May block for seconds.
Result<std::vector<Endpoint>> resolve(const HostPort& address);

}  // namespace syncline
