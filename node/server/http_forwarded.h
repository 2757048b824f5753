#pragma once
#include <string>
#include <string_view>

namespace syncline::http {

// Who has sent a request, going by its X-Forwarded-For and then the web server's peer.
struct Forwarded {
  // The first address, and the number of proxies if there are several. A CDN's edge may vary, so
  // the other addresses do not count. A stranger can write any first address, but the balancer then
  // adds the true one. That chain is longer than the victim's, so it names another visitor.
  std::string visitor;
  // The network from which the balancer got the request. No visitor can choose it.
  std::string source;
};

// Reads a comma-separated list of addresses, and ignores their ports. An empty list gives "" twice.
//
// `at_balancer` is the header Syncline-Forwarded-For, in which our balancers repeat the whole list.
// It counts only if the chain has been cut to one address on its way: Caddy replaces
// X-Forwarded-For, and nginx 1.22 gives PHP only the last of several lines. Another balancer lets
// a client forge that header, so its last address must agree with the chain.
Forwarded parse_forwarded(std::string_view chain, std::string_view at_balancer = {});

// Returns the /64 of an IPv6 address, because one machine can use all of it. Else returns
// `address`.
std::string network_of(const std::string& address);

}  // namespace syncline::http
