#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "cli/setup/lb/affinity.h"
#include "cli/setup/lb/parts.h"
#include "protocol/check.h"

namespace syncline {
namespace {

// A file that exists nowhere costs a request on each server that is asked for it.
constexpr std::size_t kMostServersAsked = 5;

std::size_t servers_asked(const LbPlan& plan) {
  return std::min(plan.servers.size(), kMostServersAsked);
}

// With fetch on miss, the first server has already asked all others.
bool retries_misses(const LbPlan& plan) {
  return !plan.options.fetch_on_miss && !plan.options.folders.empty() && plan.servers.size() > 1;
}

bool is_host_name(const std::string& host) {
  return host.find(':') == host.npos && host.find_first_not_of("0123456789.") != host.npos;
}

std::string quoted_for_regex(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c == '.' || c == '[') out += '\\';
    out += c;
  }
  return out;
}

void add_haproxy_values(const LbPlan& plan, LbValues& values) {
  // The first try may go where the cookie says, and is then none of the tries in turn.
  values.update({{"retries", servers_asked(plan) - (plan.options.no_affinity ? 1 : 0)},
                 {"agent_port", plan.options.agent_port}});
  for (LbValues& server : values["servers"])
    server["check_is_apart"] = server["check_address_host"] != server["host"];
}

void add_nginx_values(const LbPlan& plan, LbValues& values) {
  // nginx tells only the numeric address of the server that has answered a check.
  const bool by_tag = std::ranges::any_of(
      plan.servers, [](const LbServer& server) { return is_host_name(server.check.host); });
  values["answer_variable"] = by_tag ? "$upstream_http_syncline_node" : "$upstream_addr";
  std::vector<std::string> keys = nginx_keys(plan.servers);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const LbServer& server = plan.servers[i];
    values["servers"][i].update(
        {{"key", keys[i]},
         {"answer_regex", by_tag ? server.tag : quoted_for_regex(server.check.text())}});
  }
  keys.resize(servers_asked(plan));
  values["retry_keys"] = fmt::format("{}", fmt::join(keys, " "));
}

void add_apache_values(const LbPlan& plan, LbValues& values) {
  constexpr std::size_t kLongestRoute = 63;
  const std::size_t count = plan.servers.size();
  for (std::size_t i = 0; i < count; ++i) {
    const LbServer& server = plan.servers[i];
    // Each server gets an equal range of MD5 sums. The "g" sorts after every further digit.
    values["servers"][i].update(
        {{"route", server.name.size() <= kLongestRoute ? server.name : server.tag},
         {"last_hash", fmt::format("{:04x}g", 0x10000 * (i + 1) / count - 1)}});
  }
}

void add_caddy_values(const LbPlan& plan, LbValues& values) {
  std::vector<std::string> order;
  for (LbValues& server : values["servers"]) {
    order.push_back(server["address"].get<std::string>());
    server["caddy_cookie"] = caddy_cookie(order.back());
  }
  if (!plan.options.no_affinity) values["caddy_groups"].push_back({{"pinned", true}});
  values["caddy_groups"].push_back({{"pinned", false}});
  const std::size_t tries = retries_misses(plan) ? servers_asked(plan) : 1;
  for (std::size_t i = 1; i <= tries; ++i) {
    values["caddy_tries"].push_back(
        {{"order", fmt::format("{}", fmt::join(order, " "))}, {"is_last", i == tries}});
    std::ranges::rotate(order, order.begin() + 1);
  }
}

void add_traefik_values(const LbPlan& plan, LbValues& values) {
  const LbOptions& o = plan.options;
  values["traefik_services"].push_back({{"service", "syncline"}, {"sticky", !o.no_affinity}});
  if (!o.no_affinity)
    values["traefik_services"].push_back({{"service", "syncline-files"}, {"sticky", false}});
}

LbValues balancer_values(const LbPlan& plan, bool explain) {
  const LbOptions& o = plan.options;
  LbValues values = common_values(o, explain);
  values.update({{"listen", o.listen},
                 {"listen_is_80", o.listen == 80},
                 {"affinity", !o.no_affinity},
                 {"retry", retries_misses(plan)},
                 {"direct", o.checks == LbChecks::node},
                 {"check_port", plan.servers.front().check.port},
                 {"one_site", !o.site.empty() && !o.is_whole()}});
  if (o.checks == LbChecks::node) values["ready_path"] = "/readyz";
  for (const LbFolder& folder : o.folders)
    values["folders"].push_back({{"uri", folder.uri}, {"uri_regex", prefix_regex(folder.uri)}});
  for (const LbServer& server : plan.servers)
    values["servers"].push_back({{"name", server.name},
                                 {"address", server.address()},
                                 {"host", server.host},
                                 {"port", server.port},
                                 {"check_address", server.check.text()},
                                 {"check_address_host", server.check.host},
                                 {"check_port", server.check.port}});
  using enum LbProgram;
  if (o.balancer == haproxy) add_haproxy_values(plan, values);
  if (o.balancer == nginx) add_nginx_values(plan, values);
  if (o.balancer == apache) add_apache_values(plan, values);
  if (o.balancer == caddy) add_caddy_values(plan, values);
  if (o.balancer == traefik) add_traefik_values(plan, values);
  return values;
}

// Returns the command that opens the nodes' health port, and lets it check the web server too if
// all servers have that at the same port.
std::string health_port_command(const std::vector<LbServer>& servers) {
  const std::uint16_t port = servers.front().port;
  const bool is_same =
      std::ranges::all_of(servers, [&](const LbServer& server) { return server.port == port; });
  return "syncline config set health_port open" + (is_same ? fmt::format("+web:{}", port) : "");
}

void advise_on_checks(const LbPlan& plan, std::vector<std::string>& lines) {
  if (plan.options.checks == LbChecks::app) {
    lines.push_back(
        "The load balancer checks Syncline through the web servers, so install the part");
    lines.push_back("`checks` on each of them first.");
    return;
  }
  if (std::ranges::none_of(plan.servers, &LbServer::uses_health_port)) return;
  std::set<std::uint16_t> ports;
  for (const LbServer& server : plan.servers) ports.insert(server.check.port);
  lines.push_back(fmt::format(
      "First let the load balancer reach TCP port {} of each server, and run on one server:",
      fmt::join(ports, ", ")));
  lines.push_back("    " + health_port_command(plan.servers));
}

void advise_on_uploads(const LbPlan& plan, std::vector<std::string>& lines) {
  if (!retries_misses(plan) || plan.options.balancer == LbProgram::apache ||
      plan.options.balancer == LbProgram::traefik || plan.options.balancer == LbProgram::iis)
    return;
  std::ranges::move(guessed_prefix_notes(plan.options), std::back_inserter(lines));
  if (plan.servers.size() > kMostServersAsked)
    lines.push_back(fmt::format(
        "Only {} servers are asked for a missing upload. To reach all, add --fetch-on-miss.",
        kMostServersAsked));
}

}  // namespace

std::vector<std::string> lb_advice(const LbPlan& plan) {
  const LbOptions& o = plan.options;
  std::vector<std::string> lines;
  advise_on_checks(plan, lines);
  advise_on_uploads(plan, lines);
  if (!o.barrier) {
    lines.push_back(
        "Add --barrier if your site appends uploads in chunks or keeps its sessions in");
    lines.push_back("synced files, because without it such an upload can be stored short, or a");
    lines.push_back(
        "session can lose its last change, if a server stops or returns at that moment.");
  } else if (o.app_server != LbProgram::iis) {
    lines.push_back("For the barrier, a PHP site needs only etc/syncline/barrier.php.");
  }
  return lines;
}

std::vector<LbPart> balancer_parts(const LbPlan& plan, bool explain) {
  const LbOptions& o = plan.options;
  LbValues values = balancer_values(plan, explain);
  const auto parts_named = [&](std::initializer_list<std::string_view> names) {
    std::vector<LbPart> parts;
    for (const std::string_view name : names)
      if (auto part = make_part(program_name(o.balancer), name, "the balancer", values))
        parts.push_back(*std::move(part));
    return parts;
  };
  auto additions = parts_named({"balancer", "route"});
  if (!o.is_whole()) return additions;
  for (const LbPart& part : additions)
    values[part.name] = part.text.substr(0, part.text.size() - 1);  // the frame ends the last line
  auto whole = parts_named({"static", "whole"});
  CHECK(!whole.empty());
  whole.back().name = "balancer";
  whole.front().notes.push_back(
      "Use this file only for a new load balancer. To extend an existing one, leave out --listen.");
  whole.front().notes.push_back("This is plain HTTP: add the lines for your certificate.");
  return whole;
}

}  // namespace syncline
