#include "cli/setup/lb/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>

#include "protocol/address.h"
#include "protocol/limits.h"
#include "protocol/text/ascii.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::uint16_t kNodePort = 7440;
constexpr std::uint16_t kHttpPort = 7441;
constexpr std::uint16_t kWebPort = 80;

std::unexpected<Error> invalid(std::string text) {
  return fail(Error::Code::invalid, std::move(text));
}

bool is_alnum(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}
bool made_of(std::string_view text, std::string_view others) {
  return std::ranges::all_of(text,
                             [&](char c) { return is_alnum(c) || others.find(c) != text.npos; });
}

// Guesses the URL prefix of a folder from the layouts of common applications.
std::string guess_uri(const LbFolder& folder) {
  // A piece of the path, and the URL of that directory. The first match wins.
  constexpr std::pair<std::string_view, std::string_view> layouts[] = {
      {"/wp-content/", "/wp-content/"},        // WordPress
      {"/sites/default/", "/sites/default/"},  // Drupal
      {"/storage/app/public/", "/storage/"},   // Laravel
      {"/pub/media/", "/media/"},              // Magento
      {"/public/", "/"},
      {"/public_html/", "/"},
      {"/htdocs/", "/"},
      {"/httpdocs/", "/"},
      {"/wwwroot/", "/"},
      {"/var/www/html/", "/"}};
  const std::string path = folder.path + "/";
  for (const auto& [piece, url] : layouts) {
    const std::size_t at = path.rfind(piece);
    if (at == std::string::npos) continue;
    const std::string uri = std::string(url) + path.substr(at + piece.size());
    if (uri != "/") return uri;
  }
  return "/" + folder.name + "/";
}

// Whether the name of a folder or of its directory suggests keys or sessions. With a guessed URL,
// --serve-files would publish them.
bool seems_secret(const FolderStatus& folder) {
  const std::string names = ascii_lower(
      folder.name + "/" + folder.path.substr(folder.path.find_last_of("/\\") + 1) + "/");
  constexpr std::string_view words[] = {
      "keys",     "key/",           "keyring",         "key-ring",
      "key_ring", "dataprotection", "data-protection", "data_protection",
      "secret",   "session"};
  return std::ranges::any_of(words,
                             [&](std::string_view word) { return names.find(word) != names.npos; });
}

// Admits only characters that have no meaning in any of the configuration languages.
Status check_folder(const LbOptions& o, const LbFolder& f) {
  if (f.uri_is_guess && !made_of(f.uri, "/._~-"))
    return invalid(fmt::format("cannot guess the URL prefix of the folder {}; add --uri {}",
                               printable(f.name), shell_word(f.name + "=/prefix/")));
  if (!f.uri.starts_with('/') || f.uri.find("//") != std::string::npos || !made_of(f.uri, "/._~-"))
    return invalid(
        fmt::format("--uri {}: expected a prefix like /uploads/ or a script like /download.php, "
                    "made of letters, digits and /._~-",
                    printable(f.uri)));
  if (!f.uri.ends_with('/') && (o.fetch_on_miss || o.serve_files))
    return invalid(
        fmt::format("--uri {}: a script's URL does not name the file; give a prefix that ends with "
                    "a slash, or leave out {}",
                    f.uri, o.fetch_on_miss ? "--fetch-on-miss" : "--serve-files"));
  if (f.uri == "/")
    return invalid("--uri /: the uploads need a prefix of their own, like /uploads/");
  // A node on Windows reports "C:/inetpub/uploads". Only the parts for IIS can hold a backslash.
  const bool allows_backslash = o.app_server == LbProgram::iis && has_drive(f.path);
  if ((!f.path.starts_with('/') && !has_drive(f.path)) || f.path.size() > limits::path_bytes ||
      printable(f.path) != f.path ||
      f.path.find_first_of(allows_backslash ? "\"$<>&@{}" : "\"\\$<>&@{}") != std::string::npos)
    return invalid(
        fmt::format("--folder {}: expected an absolute path without quotes or any of $<>&@{{}}",
                    printable(f.path)));
  return {};
}

Status check_words(const LbOptions& o) {
  for (const LbFolder& f : o.folders) {
    if (Status good = check_folder(o, f); !good) return good;
    for (const LbFolder& other : o.folders) {
      const bool is_script = !other.uri.ends_with('/');  // which may serve several folders
      if (&other == &f || is_script || !f.uri.starts_with(other.uri)) continue;
      if (other.name == f.name)
        return invalid(fmt::format("--uri {}: {} covers that already; leave one of them out", f.uri,
                                   other.uri));
      return invalid(fmt::format(
          "{} and {} would both serve {}: say which prefix is whose with --uri NAME=/prefix/",
          other.name, f.name, f.uri));
    }
  }
  if (!o.site.empty() && !parse_address(o.site + ":80"))
    return invalid(fmt::format("--site {}: expected a host name", printable(o.site)));
  if (!made_of(o.backend, "._-"))
    return invalid(fmt::format("--backend {}: expected a name of letters, digits and ._-",
                               printable(o.backend)));
  if (!o.backend.empty() && !o.extends_backend())
    return invalid(
        "--backend: the subrequest brings its own upstream; leave out --backend, or --subrequest "
        "and --checks");
  if (!o.app_backend.empty()) {
    const auto backend = parse_address(o.app_backend);
    if (!backend) return invalid("--app-backend: " + backend.error().message);
    if (backend->port == 0 || backend->is_wildcard())
      return invalid("--app-backend: expected the application's HOST:PORT, like 127.0.0.1:8080");
  }
  return {};
}

// The values of one option by their folder: each "NAME=/avatars/", and a bare "/uploads/".
struct Named {
  bool has_bare = false;
  std::map<std::string, std::vector<std::string>> by_name;

  // Removes the folder's values, and returns them. Returns only `usual` if there are none.
  std::vector<std::string> take(const std::string& name, const std::string& usual) {
    auto found = by_name.extract(name);
    return found ? std::move(found.mapped()) : std::vector{usual};
  }
};
Result<Named> named(const std::vector<std::string>& values, std::string_view option,
                    const std::string& first_folder) {
  Named out;
  for (const std::string& value : values) {
    if (value.empty()) continue;
    const std::size_t equals = value.find('=');
    const bool bare =
        equals == std::string::npos || equals == 0 || value.starts_with('/') || has_drive(value);
    if (bare && out.has_bare)
      return invalid(fmt::format("{} {}: name the folder, as in NAME={}", option, printable(value),
                                 printable(value)));
    out.has_bare |= bare;
    auto& known = out.by_name[bare ? first_folder : value.substr(0, equals)];
    const std::string text = bare ? value : value.substr(equals + 1);
    if (std::ranges::count(known, text) == 0) known.push_back(text);
  }
  return out;
}

// A folder that has several URLs is added once for each.
void add_folder(LbPlan& plan, const FolderStatus& folder, const std::vector<std::string>& uris,
                std::string path) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  for (const std::string& uri : uris) {
    if (uri.empty() && seems_secret(folder)) {
      plan.secret_folders.push_back(folder.name);
      continue;
    }
    LbFolder added{folder.name, uri, path, uri.empty()};
    if (added.uri_is_guess) added.uri = guess_uri(added);
    plan.options.folders.push_back(std::move(added));
  }
}

// Takes each bare NAME out of `paths`. Returns the folders of those names, in the order given.
Result<std::vector<FolderStatus>> take_site_folders(std::vector<std::string>& paths,
                                                    const StatusReply& status) {
  std::vector<FolderStatus> site;
  for (const std::string& value : std::exchange(paths, {})) {
    const auto folder = std::ranges::find(status.folders, value, &FolderStatus::name);
    if (folder != status.folders.end())
      site.push_back(*folder);
    else if (value.empty() || value.find_first_of("=/\\") != std::string::npos)
      paths.push_back(value);
    else
      return invalid(fmt::format(
          "--folder {}: expected an absolute path, or a name from: syncline folder list",
          printable(value)));
  }
  return site;
}

Status choose_folders(LbPlan& plan, const StatusReply& status) {
  if (status.folders.empty())
    return invalid("this server has no folder; add one with: syncline folder add PATH");
  LbOptions& o = plan.options;
  const auto site = take_site_folders(o.paths, status);
  if (!site) return std::unexpected(site.error());
  const std::string& first = first_upload_folder(site->empty() ? status.folders : *site)->name;
  auto uris = named(o.uris, "--uri", first), paths = named(o.paths, "--folder", first);
  if (!uris) return std::unexpected(uris.error());
  if (!paths) return std::unexpected(paths.error());
  o.folders.clear();
  for (const auto& folder : status.folders) {
    const bool is_named =
        uris->by_name.contains(folder.name) || paths->by_name.contains(folder.name);
    if (folder.disposable && is_named)
      return invalid(printable(folder.name) +
                     " is disposable, so its files are secret; give it no URL");
    const bool is_of_site = is_named || std::ranges::count(*site, folder) > 0;
    if (is_of_site && !site->empty()) plan.site_folders.push_back(folder.name);
    const bool leaves_out_others = uris->has_bare || paths->has_bare || !site->empty();
    if (folder.disposable || (leaves_out_others && !is_of_site)) continue;
    const std::vector<std::string> path = paths->take(folder.name, folder.path);
    if (path.size() > 1)
      return invalid(fmt::format("--folder {}: {} has the path {} already; give it only one",
                                 printable(path[1]), printable(folder.name), printable(path[0])));
    add_folder(plan, folder, uris->take(folder.name, ""), path[0]);
  }
  plan.may_have_several_sites = site->empty() && status.folders.size() > 1;
  plan.has_other_sites = !site->empty() && plan.site_folders.size() < status.folders.size();
  for (const Named* left : {&*uris, &*paths}) {
    if (!left->by_name.empty())
      return invalid(fmt::format("{}: this server has no such folder; see: syncline folder list",
                                 printable(left->by_name.begin()->first)));
  }
  return {};
}

struct Place {
  std::string host;
  std::uint16_t port = 0;  // 0: not said
};

// "web1=10.0.0.7", "web1=10.0.0.7:8080", "web1=[2001:db8::7]:8080".
Result<std::map<std::string, Place>> places(const std::vector<std::string>& options) {
  std::map<std::string, Place> out;
  for (const std::string& text : options) {
    const std::size_t equals = text.find('=');
    const auto bad = [&] {
      return invalid(
          fmt::format("--server {}: expected NAME=HOST or NAME=HOST:PORT", printable(text)));
    };
    if (equals == std::string::npos || equals == 0) return bad();
    const std::string where = text.substr(equals + 1);
    auto address = parse_address(where);
    const bool with_port = address.has_value();
    if (!address) address = parse_address(where + ":0");
    if (!address || address->is_wildcard() || (with_port && address->port == 0)) return bad();
    if (!out.emplace(text.substr(0, equals), Place{address->host, address->port}).second)
      return invalid(fmt::format(
          "--server {}: that server has an address already; give it only one", printable(text)));
  }
  return out;
}

// Returns the member's first address that is not loopback, or else a loopback address. The host is
// empty if no address is known.
Address address_of(const MemberStatus& member) {
  Address loopback{"", kNodePort};
  for (const std::string& text : member.addresses) {
    const auto address = parse_address(text);
    if (!address || address->is_wildcard()) continue;
    if (!address->is_loopback()) return *address;
    if (loopback.host.empty()) loopback = *address;
  }
  return loopback;
}

void place_node(LbServer& server, const MemberStatus& member, const LbOptions& o) {
  Address http = parse_address(member.http).value_or(Address{"127.0.0.1", kHttpPort});
  if (o.http_port != 0) http.port = o.http_port;
  server.check = {server.host, address_of(member).port};
  if (!http.is_loopback()) http.host = "127.0.0.1";
  server.node = http.text();
  // Only the health port knows whether the application is alive.
  Address health = address_of(member);
  if (health.host.empty()) health.host = server.host;
  if (o.probes_application() || (o.health_port.starts_with("open") && !o.folders_with_page.empty()))
    server.ready_node = health.text();
}

Status choose_servers(LbPlan& plan, const MembersReply& members) {
  const LbOptions& o = plan.options;
  auto told = places(o.servers);
  if (!told) return std::unexpected(told.error());
  std::vector<LbServer> out;
  for (const MemberStatus& m : members.members) {
    if (m.state != "joined") continue;
    if (m.archive && !told->contains(m.name)) continue;  // no site runs there
    LbServer server;
    server.name = m.name;
    server.tag = to_hex(m.id).substr(0, kTagDigits);
    server.host = address_of(m).host;
    server.port = o.app_port;
    if (const auto at = told->find(m.name); at != told->end()) {
      server.host = at->second.host;
      if (at->second.port != 0) server.port = at->second.port;
      told->erase(at);
    }
    if (server.port == 0) {
      plan.assumed_port = o.probed_port() != 0 ? o.probed_port() : kWebPort;
      server.port = plan.assumed_port;
    }
    if (server.host.empty())
      return invalid(
          fmt::format("no address of {0} is known: name one with --server {0}=HOST", m.name));
    place_node(server, m, o);
    for (const LbServer& other : out)
      if (other.address() == server.address())
        return invalid(fmt::format(
            "{} and {} would both be {}: say where each is reached with --server NAME=HOST:PORT",
            other.name, server.name, server.address()));
    out.push_back(std::move(server));
  }
  if (!told->empty())
    return invalid(fmt::format("--server {}: no such server; see: syncline cluster members",
                               printable(told->begin()->first)));
  if (out.empty())
    return invalid("no server of the cluster runs a site; name one with --server NAME=HOST");
  std::ranges::sort(out, {}, &LbServer::name);
  plan.servers = std::move(out);
  return {};
}

// Returns why the balancer cannot send its checks to the nodes, or nothing if it can.
std::string obstacle_to_direct_checks(const LbPlan& plan) {
  using enum LbProgram;
  const LbProgram balancer = plan.options.balancer;
  const std::string_view name = kLbPrograms[static_cast<std::size_t>(balancer)];
  if (balancer == apache || balancer == iis)
    return fmt::format("{} can send health checks only to the port that it sends requests to",
                       name);
  const bool asks_one_port =
      balancer == caddy || balancer == traefik || plan.options.keeps_own_check();
  const LbServer& first = plan.servers.front();
  for (const LbServer& server : plan.servers) {
    if (asks_one_port && server.check.port != first.check.port)
      return fmt::format("{} checks the same port on every server, but {} has Syncline at {}", name,
                         server.name, server.check.text());
    // Behind one NAT address, for example, the health ports cannot be told apart.
    if (std::ranges::count(plan.servers, server.check, &LbServer::check) > 1)
      return fmt::format("several servers would be checked at {}", server.check.text());
  }
  return "";
}

// Caddy and Traefik rely on the node to notice a dead web server, and one setting names its port.
bool would_miss_a_dead_web_server(const LbPlan& plan) {
  const LbProgram balancer = plan.options.balancer;
  return (balancer == LbProgram::caddy || balancer == LbProgram::traefik) &&
         std::ranges::any_of(plan.servers, [&](const LbServer& server) {
           return server.port != plan.servers.front().port;
         });
}

Status choose_checks(LbPlan& plan) {
  if (plan.options.ignores_readiness()) return {};
  std::optional<LbChecks>& checks = plan.options.checks;
  const std::string obstacle = obstacle_to_direct_checks(plan);
  if (checks == LbChecks::node && !obstacle.empty())
    return invalid(fmt::format("--checks node: {}; use --checks app", obstacle));
  if (!checks)
    checks =
        obstacle.empty() && !would_miss_a_dead_web_server(plan) ? LbChecks::node : LbChecks::app;
  if (checks == LbChecks::node) return {};
  for (LbServer& server : plan.servers) server.check = {server.host, server.port};
  return {};
}

}  // namespace

std::uint16_t LbOptions::probed_port() const {
  constexpr std::string_view kWithPort = "open+web:", kWithPage = "open+web:http://";
  if (!health_port.starts_with(kWithPort)) return 0;
  std::string place = "localhost:" + health_port.substr(kWithPort.size());
  if (health_port.starts_with(kWithPage)) place = health_port.substr(kWithPage.size());
  const auto address = parse_address(place.substr(0, place.find('/')));
  return address ? address->port : kWebPort;
}

std::vector<FolderStatus>::const_iterator first_upload_folder(
    const std::vector<FolderStatus>& folders) {
  const auto found = std::ranges::find_if(folders, [](const FolderStatus& folder) {
    return !folder.disposable && !seems_secret(folder);
  });
  return found == folders.end() ? folders.begin() : found;
}

std::vector<FolderStatus> folders_for_url(const std::vector<FolderStatus>& folders,
                                          std::string_view url_path) {
  // The length of the longest of the folder's likely names in the URL, or 0.
  const auto likeness = [&](const FolderStatus& folder) {
    std::size_t best = 0;
    for (const std::string& piece :
         {guess_uri({folder.name, "", folder.path}), '/' + folder.name + '/',
          '/' + folder.path.substr(folder.path.rfind('/') + 1) + '/'}) {
      if (url_path.find(piece) != std::string_view::npos) best = std::max(best, piece.size());
    }
    return best;
  };
  std::vector<FolderStatus> likely;
  std::ranges::copy_if(folders, std::back_inserter(likely), [&](const FolderStatus& folder) {
    return !folder.disposable && (!seems_secret(folder) || likeness(folder) > 0);
  });
  std::ranges::stable_sort(likely, std::greater{}, likeness);
  if (likely.empty() && !folders.empty()) likely.push_back(folders.front());
  return likely;
}

std::string LbServer::address() const { return Address{host, port}.text(); }

std::optional<LbProgram> lb_program(std::string_view name) {
  for (std::size_t i = 0; i < std::size(kLbPrograms); ++i)
    if (kLbPrograms[i] == name) return static_cast<LbProgram>(i);
  return std::nullopt;
}

Result<LbPlan> make_lb_plan(const LbOptions& options, const MembersReply& members,
                            const StatusReply& status) {
  LbPlan plan{options, {}};
  LbOptions& o = plan.options;
  if (o.no_affinity) o.barrier = true;
  if (o.balancer == LbProgram::nginx && o.checks) o.subrequest = true;
  const bool serves_files = o.balancer != LbProgram::haproxy && o.balancer != LbProgram::traefik;
  if (!o.app_server) o.app_server = serves_files ? o.balancer : LbProgram::nginx;
  if (*o.app_server == LbProgram::haproxy || *o.app_server == LbProgram::traefik)
    return invalid(
        "--app-server: haproxy and traefik serve no files; choose nginx, apache, caddy or iis");
  if (const Status good = choose_folders(plan, status); !good) return std::unexpected(good.error());
  if (const Status good = check_words(o); !good) return std::unexpected(good.error());
  if (o.is_whole() && o.balancer == LbProgram::iis)
    return invalid(
        "--listen: a complete file cannot be generated for IIS; set the port in its site's "
        "bindings");
  if (const Status good = choose_servers(plan, members); !good)
    return std::unexpected(good.error());
  if (const Status good = choose_checks(plan); !good) return std::unexpected(good.error());
  return plan;
}

}  // namespace syncline
