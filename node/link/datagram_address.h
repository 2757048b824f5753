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
  bool is_private() const;  // 10/8, 172.16/12, 192.168/16 or fc00::/7
  bool is_any() const;      // 0.0.0.0 or ::
  // Returns the key for per-host rate limits: the IPv4 address or the IPv6 /64.
  Bytes rate_source() const;
  Bytes key() const;  // a unique encoding of the endpoint
};

// How to send datagrams to a peer.
struct UdpRoute {
  Endpoint to;
  // The local IP address to send from, without a port. The system chooses one if this is_any(), or
  // if the machine no longer has that address.
  Endpoint source{};
  bool may_batch = true;  // with UDP_SEGMENT
  bool operator==(const UdpRoute&) const = default;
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
// Returns whether HOST:PORT has an IP address that is neither private nor loopback. A name has
// none.
bool is_public_address(const std::string& text);
// Moves the public ones of some HOST:PORT texts to the end. Otherwise the order stays.
void put_public_last(std::vector<std::string>& addresses);
// Sorts HOST:PORT texts by the leading bytes that their IP address shares with one of `others`,
// most first, but those in a private network with one of `others` come before all the rest. On a
// tie IPv4 comes before IPv6. Otherwise the order stays.
void sort_by_nearness(std::vector<std::string>& addresses, const std::vector<std::string>& others);
// Returns at most limits::resolved_addresses from the system's resolver. May block for seconds.
Result<std::vector<Endpoint>> resolve(const HostPort& address);

}  // namespace syncline
