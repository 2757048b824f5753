#pragma once
#include <httplib.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "cli/setup/lb/check.h"

// Private to cli/setup/lb/: how `syncline lb check` talks to the balancer and to the app servers.
namespace syncline {

struct LbSite {
  std::string origin;  // http://host:port
  std::string prefix;  // /uploads/
  httplib::Headers headers{};
  std::vector<std::string> cookies{};  // NAME=VALUE; each client sends one of them, at random
  // All copies of the site use one HTTP client, because a new one would load the system's
  // certificates again, which takes much longer than a request.
  std::shared_ptr<std::optional<httplib::Client>> shared_client =
      std::make_shared<std::optional<httplib::Client>>();

  // Returns the path for `pattern`, which is absolute or relative to the prefix, and has "{name}".
  std::string path_of(const std::string& pattern, const std::string& name) const;
  // Makes a new connection for each request, because a balancer may choose by connection.
  // Each client has a User-Agent and a kLbKeyCookie of its own, because a balancer keeps a visitor
  // on one server. The result is valid until the next call on this site or on a copy of it.
  httplib::Client& client() const;
  // Returns the same site for clients whose User-Agent begins with `agent`.
  LbSite with_agent(const std::string& agent) const;
};

// `headers` are "NAME: VALUE". Error::invalid: a malformed URL or header.
Result<LbSite> lb_site_of(const std::string& url, const std::vector<std::string>& headers);

// Tells the administrator on stderr what the check does next, because a stage can take seconds.
void say_step(const std::string& step);

// Calls `done` until it returns true, the time is up, or the check is interrupted. Returns its last
// result. Polls, because neither a balancer nor a web server announces a change.
bool poll_site(std::uint64_t timeout_ms, const std::function<bool()>& done);

// Sees where the balancer sends requests. On a member, drains it meanwhile if another server gets
// requests. Error::io: the balancer does not answer.
Result<LbRotation> observe_rotation(const LbCheckOptions& options, const LbSite& balancer,
                                    const LbProgress& progress);

// Asks `site` for the application's page: once as a visitor, and `count` times as the client that a
// node refuses at the barrier.
LbBarrierProbe probe_barrier(const LbCheckOptions& options, const LbSite& site, std::size_t count);

// Returns how many requests reach every server behind the balancer, almost surely.
std::size_t turns_for_all(const LbCheckOptions& options);

}  // namespace syncline
