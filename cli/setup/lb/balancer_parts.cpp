#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <sstream>

#include "cli/setup/lb/affinity.h"
#include "cli/setup/lb/check.h"
#include "cli/setup/lb/parts.h"
#include "protocol/check.h"
#include "protocol/text/text.h"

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

std::string site_query(const LbPlan& plan) {
  std::string query;
  for (const std::string& name : plan.site_folders)
    query += (query.empty() ? "?folder=" : ",") + percent_encoded(name);
  return query;
}

// Returns why the health check cannot be limited to the site's folders, or "".
std::string obstacle_to_site_check(const LbPlan& plan) {
  const LbOptions& o = plan.options;
  // While one folder is stopped, the barrier refuses the uploads of users who change servers.
  if (o.no_affinity) return "the barrier waits for all of them";
  // Apache limits the whole URL of a check, and the health port reads about 500 bytes of it.
  constexpr std::size_t kLongestQuery = 400;
  constexpr std::size_t kLongestUrlOfApache = 63;
  const std::size_t size = site_query(plan).size();
  const std::string url =
      fmt::format("http://{}{}", common_values(o)["check_host"].get<std::string>(), kLbReadyPath);
  const bool fits = o.balancer == LbProgram::apache ? url.size() + size <= kLongestUrlOfApache
                                                    : size <= kLongestQuery;
  return fits ? "" : "the names of the site's folders are too long for its URL";
}

// Syncline's step of HAProxy's check, as a request for `http-check` and as bytes for `tcp-check`.
void add_haproxy_check_values(const LbPlan& plan, LbValues& values) {
  const auto path = values["ready_path"].get<std::string>();
  const auto host = values["check_host"].get<std::string>();
  std::string request = "meth GET uri " + path;
  std::string text = fmt::format(R"(GET {} HTTP/1.0\r\n)", path);
  std::string place = fmt::format("port {}", plan.servers.front().check.port);
  if (plan.options.checks == LbChecks::app) {
    request += fmt::format(" ver HTTP/1.1 hdr Host {} hdr X-Forwarded-Proto https", host);
    text += fmt::format(R"(Host: {}\r\nX-Forwarded-Proto: https\r\n)", host);
    place = "default";
  }
  values.update({{"ready_request", request},
                 {"ready_request_text", text + R"(\r\n)"},
                 {"ready_place", place}});
}

void add_haproxy_values(const LbPlan& plan, LbValues& values) {
  const LbOptions& o = plan.options;
  add_haproxy_check_values(plan, values);
  // Only a counter that is hashed onto a fixed map leads the retries to every server. The stick
  // table keeps a writer without cookies in place when that map changes. The first try may go where
  // the cookie or the table says, and is then none of the tries in turn.
  values.update({{"counts_turns", !o.no_affinity || retries_misses(plan)},
                 {"retries", std::to_string(servers_asked(plan) - (o.no_affinity ? 1 : 0))}});
}

void add_nginx_values(const LbPlan& plan, LbValues& values) {
  // Variables are global, so a second site's map would replace one of the same name.
  std::string variable = "syncline_cookie_" + values["backend"].get<std::string>();
  std::ranges::replace(variable, '.', '_');
  std::ranges::replace(variable, '-', '_');
  // A server that is left out after a failed page may have the only copy of an upload. nginx
  // reaches it through its backup line, at worst after both lines of every other server.
  const std::size_t count = plan.servers.size();
  // nginx and Caddy report a dead application with 502. Their 503 comes from the application, as a
  // firewall plugin's answer to a robot does, and must not take the server out.
  const auto web_server = plan.options.app_server;
  values.update({{"cookie_variable", variable},
                 {"dead_is_503", web_server == LbProgram::apache || web_server == LbProgram::iis},
                 {"upload_tries", count > kMostServersAsked ? kMostServersAsked : 2 * count - 1}});
}

void add_subrequest_values(const LbPlan& plan, LbValues& values) {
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
  LbValues& groups = values["caddy_groups"];
  if (plan.options.no_affinity) {
    groups.push_back({{"policy", "round_robin"}});
  } else {
    groups.push_back({{"matcher", "@pinned"}, {"policy", "cookie syncline_server"}});
    groups.push_back({{"matcher", "@new"}, {"policy", "header Syncline-Key"}});
  }
  const std::size_t tries = servers_asked(plan);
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

void add_upload_values(const LbPlan& plan, LbValues& values) {
  // A script that is slow or crashes must not run once on each server. But with fetch on miss, 502
  // and 503 say that another server may have the file.
  values.update({{"has_uploads", !plan.options.folders.empty()},
                 {"retry", retries_misses(plan)},
                 {"retry_statuses", retries_misses(plan) ? "404" : "502 503"},
                 {"servers_asked", servers_asked(plan)}});
  std::set<std::string> locations;
  for (const LbFolder& folder : plan.options.folders) {
    // With the last slash, nginx would redirect the application's own /uploads to /uploads/.
    const std::string location = folder.uri.substr(0, folder.uri.find_last_not_of('/') + 1);
    if (locations.insert(location).second)
      values["folders"].push_back(
          {{"uri", folder.uri}, {"uri_regex", prefix_regex(folder.uri)}, {"location", location}});
  }
}

LbValues balancer_values(const LbPlan& plan) {
  const LbOptions& o = plan.options;
  LbValues values = common_values(o);
  values.update({{"listen", o.listen},
                 {"listen_is_80", o.listen == 80},
                 {"ipv6", std::ranges::any_of(plan.servers, &LbServer::is_on_ipv6)},
                 {"affinity", !o.no_affinity},
                 {"barrier", o.barrier},
                 {"whole", o.is_whole()},
                 {"names_client", o.barrier || o.is_whole()},
                 {"backend", o.is_whole() ? "syncline" : "app"},
                 {"backend_is_guess", o.backend.empty()},
                 {"direct", o.checks == LbChecks::node},
                 {"check_port", plan.servers.front().check.port}});
  if (!o.backend.empty()) values["backend"] = o.backend;
  values["ready_path"] = (o.checks == LbChecks::node ? "/readyz" : kLbReadyPath) +
                         (obstacle_to_site_check(plan).empty() ? site_query(plan) : "");
  add_upload_values(plan, values);
  for (const LbServer& server : plan.servers)
    values["servers"].push_back({{"name", server.name},
                                 {"address", server.address()},
                                 {"host", server.host},
                                 {"port", server.port},
                                 {"check_address", server.check.text()},
                                 {"check_port", server.check.port}});
  using enum LbProgram;
  if (o.balancer == haproxy) add_haproxy_values(plan, values);
  if (o.balancer == nginx) add_nginx_values(plan, values);
  if (o.subrequest) add_subrequest_values(plan, values);
  if (o.balancer == apache) add_apache_values(plan, values);
  if (o.balancer == caddy) add_caddy_values(plan, values);
  if (o.balancer == traefik) add_traefik_values(plan, values);
  return values;
}

// The setting health_port names one port for all servers.
bool has_one_web_port(const LbPlan& plan) {
  return std::ranges::all_of(plan.servers, [&](const LbServer& server) {
    return server.port == plan.servers.front().port;
  });
}

// If the balancer has only one check, the nodes check the web server for it.
bool nodes_check_the_site(const LbPlan& plan) {
  return !plan.options.keeps_own_check() && has_one_web_port(plan);
}

std::string page_of_site(const LbPlan& plan) {
  const std::uint16_t port = plan.servers.front().port;
  return fmt::format("http://{}{}/", plan.options.site, port == 80 ? "" : fmt::format(":{}", port));
}

std::string health_port_with_page(const LbPlan& plan) { return "open+web:" + page_of_site(plan); }

// A page needs the site's name, because many web servers hang up or answer 503 for any other name.
// And it counts for the checks of all sites, so it suits only a server with a single site.
bool can_check_a_page(const LbPlan& plan) {
  return !plan.options.site.empty() && !plan.has_other_sites;
}

// Returns the value of health_port that suits the balancer.
std::string wanted_health_port(const LbPlan& plan) {
  const LbOptions& o = plan.options;
  if (!nodes_check_the_site(plan)) return "open";
  if (can_check_a_page(plan)) return health_port_with_page(plan);
  return o.checks == LbChecks::app ? "open" : fmt::format("open+web:{}", plan.servers.front().port);
}

void advise_on_the_page(const LbOptions& o, std::vector<std::string>& lines) {
  lines.push_back(
      "Each server requests that URL from itself, so name a small page of your application.");
  lines.push_back("That page must report a failure with 503, because the status 500 passes.");
  if (o.checks == LbChecks::app)
    lines.push_back("Then generate these files again, because the part `checks` changes with it.");
}

void advise_on_health_port(const LbPlan& plan, std::vector<std::string>& lines) {
  const LbOptions& o = plan.options;
  const std::string wanted = wanted_health_port(plan);
  std::set<std::uint16_t> ports;
  for (const LbServer& server : plan.servers) ports.insert(server.check.port);
  if (o.checks == LbChecks::node && !o.health_port.starts_with("open"))
    lines.push_back(fmt::format(
        "First let the load balancer reach TCP port {} of each server, and run on one server:",
        fmt::join(ports, ", ")));
  else if (wanted != "open" && wanted != o.health_port && !o.probes_application() &&
           (!plan.has_other_sites || o.probed_port() == 0))
    lines.push_back(
        fmt::format("To keep visitors from a server whose {} is dead, run on one server:",
                    can_check_a_page(plan) ? "application" : "web server"));
  else
    return;
  lines.push_back("    syncline config set health_port " + wanted);
  if (wanted != "open" && can_check_a_page(plan)) advise_on_the_page(o, lines);
}

// For one of several sites, whose health check names its folders.
void advise_on_health_page(const LbPlan& plan, std::vector<std::string>& lines) {
  const LbOptions& o = plan.options;
  const auto has_page = [&](const std::string& folder) {
    return std::ranges::contains(o.folders_with_page, folder);
  };
  if (o.checks == LbChecks::app && !o.health_port.starts_with("open")) {
    lines.emplace_back("The health port can check this site's application. To use it, run this,");
    lines.emplace_back("and generate these files again:");
    lines.emplace_back("    syncline config set health_port open");
  }
  if (std::ranges::any_of(plan.site_folders, has_page)) return;
  if (o.probes_application())
    lines.emplace_back(
        "The page in the setting health_port counts for every site that has no page of its own.");
  if (o.site.empty()) {
    lines.emplace_back(
        "To notice a dead application behind a running web server, add: --site HOST");
    return;
  }
  lines.emplace_back("To check this site's application, if its web servers take plain HTTP, run:");
  lines.push_back(fmt::format("    syncline config set health_page {} --folder {}",
                              page_of_site(plan), shell_word(plan.site_folders.front())));
  advise_on_the_page(o, lines);
}

// With affinity, a reload no longer takes a visitor away from a dead application. A plain `check`
// of HAProxy does not notice one, and only the administrator knows which check the backend has.
void advise_on_dead_application(const LbPlan& plan, std::vector<std::string>& lines) {
  const LbOptions& o = plan.options;
  if (plan.has_other_sites && has_one_web_port(plan) && obstacle_to_site_check(plan).empty())
    return advise_on_health_page(plan, lines);
  if (plan.has_other_sites && o.probes_application()) {
    lines.emplace_back(
        "The page in the setting health_port counts for every site, so one site's dead");
    lines.emplace_back("application fails the checks of the others. To end that, run:");
    lines.push_back(
        fmt::format("    syncline config set health_port open+web:{}", o.probed_port()));
  } else if (!has_one_web_port(plan) || o.probes_application()) {
    return;
  }
  if (o.keeps_own_check())
    lines.push_back(
        "Without `option httpchk`, a server whose application is dead keeps its visitors.");
  if (plan.has_other_sites) return;
  if (o.site.empty()) {
    lines.push_back("To notice a dead application behind a running web server, add: --site HOST");
  } else if (o.keeps_own_check()) {
    // The nodes request the page with plain HTTP, which such servers would refuse.
    lines.push_back("If your backend lacks that option, and uses neither ssl nor send-proxy, run:");
    lines.push_back("    syncline config set health_port " + health_port_with_page(plan));
    advise_on_the_page(o, lines);
  }
}

void advise_on_sites(const LbPlan& plan, std::vector<std::string>& lines) {
  if (plan.may_have_several_sites) {
    lines.emplace_back(
        "The health check fails while any folder is stopped. If you have several sites,");
    lines.emplace_back(
        "generate the lines for each site, with --folder NAME for each of its folders.");
  }
  if (plan.site_folders.empty()) return;
  if (const std::string why = obstacle_to_site_check(plan); !why.empty())
    lines.push_back(fmt::format("The health check covers all folders, because {}.", why));
  else
    lines.push_back(printable(
        fmt::format("Use these lines for no other site, because the health check covers only: {}",
                    fmt::join(plan.site_folders, ", "))));
}

void advise_on_checks(const LbPlan& plan, std::vector<std::string>& lines) {
  if (plan.options.ignores_readiness()) {
    lines.push_back(
        "nginx has no health checks, so a server that is drained or behind still gets requests.");
    lines.push_back(
        plan.options.barrier || plan.options.fetch_on_miss
            ? "Some of them fail while Syncline is stopped there, unless you add --subrequest."
            : "Add --subrequest if your application reads the synced files itself, as for "
              "thumbnails.");
    return;
  }
  if (plan.options.checks == LbChecks::app) {
    lines.push_back(
        "The load balancer checks Syncline through the web servers, so install the part");
    lines.push_back("`checks` on each of them first.");
  }
  advise_on_sites(plan, lines);
  advise_on_health_port(plan, lines);
  advise_on_dead_application(plan, lines);
}

std::string_view oldest_version(LbProgram balancer) {
  // In the order of LbProgram.
  constexpr std::string_view versions[] = {"nginx 1.12", "HAProxy 2.6", "Apache 2.4.47",
                                           "Caddy 2.6",  "Traefik 2.7", "ARR 3.0"};
  static_assert(std::size(versions) == std::size(kLbPrograms));
  return versions[static_cast<std::size_t>(balancer)];
}

void advise_on_app_port(const LbPlan& plan, std::vector<std::string>& lines) {
  const std::uint16_t probed = plan.options.probed_port(), port = plan.servers.front().port;
  if (plan.assumed_port != 0) {
    lines.push_back(fmt::format("Assumed: the web servers listen on port {}{}", plan.assumed_port,
                                probed != 0 ? ", as in the setting health_port" : ""));
    lines.push_back("If they do not, add: --app-port PORT");
  } else if (plan.options.balancer == LbProgram::traefik && probed != 0 && probed != port) {
    // The lines for the other balancers notice by themselves that a port takes no connections.
    lines.push_back(
        fmt::format("The setting health_port checks port {}, so Traefik does not notice a dead "
                    "application on {}.",
                    probed, port));
    lines.push_back("Let the page in that setting fail with 503 while either application is dead.");
  }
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

// Returns the configuration that results from lines that begin with "+", "-" or a space.
std::string after_changes(const std::string& changes) {
  std::string out;
  std::istringstream lines(changes);
  for (std::string line; std::getline(lines, line);)
    if (!line.starts_with('-')) out += line.erase(0, 1) + "\n";
  return out;
}

// Returns those of the named parts that the balancer has. Their templates' names have `prefix`.
std::vector<LbPart> parts_named(LbProgram balancer, const std::string& prefix,
                                std::initializer_list<const char*> names, const LbValues& values) {
  std::vector<LbPart> parts;
  for (const char* name : names) {
    auto part = make_part(program_name(balancer), prefix + name, "the balancer", values);
    if (!part) continue;
    part->name = name;
    parts.push_back(*std::move(part));
  }
  return parts;
}

// Puts `pieces` into the frame of a whole configuration, or of a list of changes.
std::vector<LbPart> framed(const LbOptions& o, const std::vector<LbPart>& pieces, LbValues values) {
  for (const LbPart& piece : pieces) {
    std::string text = o.is_whole() && o.extends_backend() ? after_changes(piece.text) : piece.text;
    text.pop_back();  // the frame ends the last line
    values[piece.name] = text;
  }
  auto parts = o.is_whole() ? parts_named(o.balancer, "", {"static", "whole"}, values)
                            : parts_named(o.balancer, "", {"changes"}, values);
  CHECK(!parts.empty());
  parts.back().name = "balancer";
  if (!o.is_whole()) return parts;
  parts.front().notes.push_back(
      "Use this file only for a new load balancer. To extend an existing one, leave out --listen.");
  parts.front().notes.push_back("This is plain HTTP: add the lines for your certificate.");
  return parts;
}

}  // namespace

std::vector<std::string> lb_advice(const LbPlan& plan) {
  const LbOptions& o = plan.options;
  std::vector<std::string> lines;
  lines.push_back(fmt::format("These lines need {} or later.", oldest_version(o.balancer)));
  advise_on_checks(plan, lines);
  advise_on_app_port(plan, lines);
  advise_on_uploads(plan, lines);
  if (plan.has_other_sites && o.fetch_on_miss) {
    lines.emplace_back(
        "The web servers' files fetch only this site's uploads, and replace another site's files.");
    lines.emplace_back(
        "If several sites use --fetch-on-miss, generate those files once, without --folder NAME.");
  }
  for (const std::string& name : plan.secret_folders) {
    lines.push_back(fmt::format("Assumed: the folder {} holds keys or sessions, and has no URL",
                                printable(name)));
    lines.push_back("If the site serves its files, add: --uri " +
                    shell_word(printable(name) + "=/prefix/"));
  }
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

std::vector<LbPart> balancer_parts(const LbPlan& plan) {
  const LbOptions& o = plan.options;
  const LbValues values = balancer_values(plan);
  auto parts =
      parts_named(o.balancer, o.subrequest ? "subrequest-" : "", {"balancer", "route"}, values);
  if (o.is_whole() || o.extends_backend()) parts = framed(o, parts, values);
  if (o.subrequest) {
    parts.push_back(parts_named(o.balancer, "subrequest-", {"pass"}, values).at(0));
    // The barrier's own file, because an nginx that has both would refuse a second copy.
    parts.push_back(parts_named(o.balancer, "barrier-", {"guards"}, values).at(0));
  }
  return parts;
}

}  // namespace syncline
