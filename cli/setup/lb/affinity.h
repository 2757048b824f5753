#pragma once
#include <string>
#include <vector>

#include "cli/setup/lb/plan.h"

// Private to cli/setup/lb/: the values by which a balancer's cookie selects one server, for the
// balancers that cannot simply be given its name. All functions are pure.
namespace syncline {

// Returns a key for each server, such as "web1~417", that nginx's `hash KEY consistent` maps to
// that server, both among the addresses of the web servers and among those of the health checks.
// When other servers come and go, an earlier key almost always selects the same health check.
std::vector<std::string> nginx_keys(const std::vector<LbServer>& servers);

// Returns the value for which Caddy's `lb_policy cookie` selects the server at HOST:PORT.
std::string caddy_cookie(const std::string& address);

}  // namespace syncline
