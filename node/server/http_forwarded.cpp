#include "node/server/http_forwarded.h"

#include <uv.h>

#include <algorithm>
#include <vector>

#include "protocol/address.h"

namespace syncline::http {

// IIS and Azure add the port, which differs with each connection.
static std::string bare_address(std::string_view hop) {
  if (hop.find(':') == std::string_view::npos) return std::string(hop);
  constexpr std::string_view mapped = "::ffff:";
  if (hop.starts_with(mapped)) hop.remove_prefix(mapped.size());
  const auto with_port = parse_address(hop);
  return with_port ? with_port->host : std::string(hop);
}

static std::vector<std::string> addresses_in(std::string_view list) {
  std::vector<std::string> addresses;
  while (!list.empty()) {
    const std::string_view hop = list.substr(0, list.find_first_of(", \t"));
    if (!hop.empty()) addresses.push_back(bare_address(hop));
    list.remove_prefix(std::min(hop.size() + 1, list.size()));
  }
  return addresses;
}

Forwarded parse_forwarded(std::string_view chain, std::string_view at_balancer) {
  std::vector<std::string> hops = addresses_in(chain);
  if (hops.empty()) return {};
  // Caddy as a web server leaves only the balancer's address in X-Forwarded-For.
  const bool names_only_the_balancer = hops.size() == 2 && hops.front() == hops.back();
  if (hops.size() > 1) hops.pop_back();  // the balancer
  std::vector<std::string> whole = addresses_in(at_balancer);
  if (hops.size() == 1 && !whole.empty() && (names_only_the_balancer || whole.back() == hops[0]))
    hops = std::move(whole);
  Forwarded forwarded{hops.front(), network_of(hops.back())};
  if (hops.size() > 1) forwarded.visitor += "," + std::to_string(hops.size());
  return forwarded;
}

std::string network_of(const std::string& address) {
  char bytes[16];
  if (uv_inet_pton(AF_INET6, address.c_str(), bytes) != 0) return address;
  return std::string(bytes, 8) + "/64";
}

}  // namespace syncline::http
