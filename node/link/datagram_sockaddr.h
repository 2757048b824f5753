#pragma once
#include <uv.h>  // brings the socket headers of either system

#include <cstring>
#include <optional>

#include "node/link/datagram_address.h"

// Converts between Endpoint and sockaddr.
namespace syncline {

std::optional<Endpoint> from_sockaddr(const sockaddr& address);  // nullopt unless IPv4 or IPv6
// Fills `out` for a socket of `family`. Returns its length, or 0 for IPv6 on an IPv4 socket.
socklen_t to_sockaddr(const Endpoint& endpoint, int family, sockaddr_storage& out);

// The same for a bare IP address, as in IP_PKTINFO and IPV6_PKTINFO.
Endpoint from_ip(const in_addr& ip);
Endpoint from_ip(const in6_addr& ip);
void to_ip(const Endpoint& endpoint, in_addr& out);
void to_ip(const Endpoint& endpoint, in6_addr& out);

}  // namespace syncline
