#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/setup/lb/check.h"
#include "cli/setup/lb/parts.h"
#include "protocol/address.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

// Matches "METHOD|LENGTH|TYPE" of an upload, which must not go on without the node's answer: no
// length, a length of 65536 or more, or the type of a form with files or of raw bytes. It follows
// needs_the_node() in node/server/http_barrier.h, and is used without regard to case.
constexpr const char* kUploadRegex =
    "(?:POST|PUT|PATCH)[|](?:[|]|[0-9]{6}|[7-9][0-9]{4}|6[6-9][0-9]{3}|65[6-9][0-9]{2}|"
    "655[4-9][0-9]|6553[6-9]|[0-9]*[|](?:(?:multipart|image|audio|video)/|[^|]*octet-stream))";

// True if lines inside the administrator's own Caddy site ask the node.
bool needs_caddy_fallback(const LbOptions& o) {
  return o.fetch_on_miss || (o.checks == LbChecks::app && !o.site.empty());
}

LbValues caddy_app_values(const LbOptions& o, const LbValues& app) {
  const std::string socket = fmt::format("@syncline-fallback-{}-{}", app["node_port"].get<int>(),
                                         app["app_port"].get<int>());
  return {{"needs_fallback", needs_caddy_fallback(o)},
          {"fallback", "unix/" + socket},
          {"fallback_name", socket},
          {"caddy_checks",
           {{{"check", "readyz"}, {"path", kLbReadyPath}, {"upstream", app["ready_node"]}},
            {{"check", "healthz"}, {"path", kLbHealthyPath}, {"upstream", app["node"]}}}}};
}

LbValues app_values(const LbOptions& o, const LbServer& server) {
  Address node = parse_address(server.node).value_or(Address{});
  if (node.host == "localhost") node.host = "127.0.0.1";  // nginx would need a resolver
  LbValues values = common_values(o);
  values.update({{"upload_regex", kUploadRegex},
                 {"app_port", server.port},
                 {"ipv6", server.is_on_ipv6()},
                 {"app_port_is_80", server.port == 80},
                 {"backend", o.app_backend},
                 {"serve_files", o.serve_files},
                 {"barrier", o.barrier},
                 {"fetch_on_miss", o.fetch_on_miss},
                 {"any_step", o.barrier || o.fetch_on_miss},
                 {"checks", o.checks == LbChecks::app},
                 {"node", node.text()},
                 {"ready_node", server.ready_node.empty() ? node.text() : server.ready_node},
                 {"node_host", node.host},
                 {"node_port", node.port}});
  values.update(caddy_app_values(o, values));
  int number = 0;
  for (const LbFolder& folder : o.folders)
    values["folders"].push_back({{"number", ++number},
                                 {"uri", folder.uri},
                                 {"uri_regex", prefix_regex(folder.uri)},
                                 {"prefix", folder.uri.substr(0, folder.uri.size() - 1)},
                                 {"path", folder.path},
                                 {"url_name", percent_encoded(folder.name)}});
  return values;
}

// App servers that get the same files.
struct ServerGroup {
  LbServer example;
  std::vector<std::string> names;
};

std::vector<ServerGroup> group_servers(const LbPlan& plan) {
  std::vector<ServerGroup> groups;
  for (const LbServer& server : plan.servers) {
    const auto group = std::ranges::find_if(groups, [&](const ServerGroup& known) {
      return known.example.node == server.node && known.example.port == server.port &&
             (plan.options.app_backend.empty() ||
              known.example.is_on_ipv6() == server.is_on_ipv6()) &&
             (plan.options.checks != LbChecks::app ||
              known.example.ready_node == server.ready_node);
    });
    if (group == groups.end())
      groups.push_back({server, {server.name}});
    else
      group->names.push_back(server.name);
  }
  return groups;
}

// With a wrong path, fetch on miss would hand fresh uploads to the application without an error.
void note_paths(const LbOptions& o, LbPart& part) {
  for (const LbFolder& folder : o.folders) {
    const std::string note = fmt::format(
        "Only for servers that have {}. On any other, run `syncline lb` there.", folder.path);
    if (std::ranges::count(part.notes, note) == 0) part.notes.push_back(note);
  }
}

// Returns the names of the parts that the options ask for. No program has all of them.
std::vector<std::string_view> wanted_parts(const LbOptions& o) {
  // Apache and IIS load the hooks of both steps through the same files.
  const bool is_iis = o.app_server == LbProgram::iis;
  const bool shares_snippet = is_iis || o.app_server == LbProgram::apache;
  std::vector<std::string_view> names;
  if (o.barrier) names = {"barrier", "barrier-server", "barrier-question", "barrier-guards"};
  if (o.fetch_on_miss || (o.barrier && is_iis)) names.push_back("script");
  if (o.fetch_on_miss) names.push_back("http");
  if (o.fetch_on_miss || (o.barrier && shares_snippet)) names.push_back("snippet");
  if (o.checks == LbChecks::app) names.push_back("checks");
  if (needs_caddy_fallback(o)) names.push_back("fallback");
  if (!o.app_backend.empty()) names.push_back("site");
  return names;
}

std::vector<LbPart> parts_of_group(const LbOptions& o, std::string_view machine,
                                   const LbValues& values) {
  const bool is_iis = o.app_server == LbProgram::iis;
  std::vector<LbPart> parts;
  if (o.barrier && !is_iis) {  // the part names a path of Linux
    parts.push_back(make_part("php", "barrier", machine, values).value());
    parts.back().name = "php";
  }
  for (const std::string_view name : wanted_parts(o)) {
    auto part = make_part(program_name(*o.app_server), name, machine, values);
    if (!part) continue;
    // IIS has the folders in its script. A comment in XML could not name an option, either.
    if (o.fetch_on_miss && name == (is_iis ? "script" : "snippet")) {
      note_paths(o, *part);
      std::ranges::move(guessed_prefix_notes(o), std::back_inserter(part->notes));
    }
    parts.push_back(*std::move(part));
  }
  return parts;
}

}  // namespace

std::vector<LbPart> web_server_parts(const LbPlan& plan) {
  const LbOptions& o = plan.options;
  std::vector<LbPart> parts;
  const auto groups = group_servers(plan);
  for (const ServerGroup& group : groups) {
    const std::string machine = fmt::format("{}app server: {}", groups.size() == 1 ? "every " : "",
                                            fmt::join(group.names, ", "));
    for (LbPart& part : parts_of_group(o, machine, app_values(o, group.example))) {
      part.nodes = group.names;
      parts.push_back(std::move(part));
    }
  }
  return parts;
}

}  // namespace syncline
