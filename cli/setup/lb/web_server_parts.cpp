#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>

#include "cli/setup/lb/parts.h"
#include "protocol/address.h"
#include "protocol/control/text.h"

namespace syncline {
namespace {

// Matches "METHOD LENGTH TYPE" of a request that is refused without a node, unless it is a read:
// a length of 65536 or more or "chunked", or the type of a form with files or of raw bytes.
constexpr const char* kUploadRegex =
    "^[^ ]+ (?:chunked|[0-9]{6}|[7-9][0-9]{4}|6[6-9][0-9]{3}|65[6-9][0-9]{2}|655[4-9][0-9]|"
    "6553[6-9]|[0-9]* (?:(?:multipart|image|audio|video)/|.*octet-stream))";

std::string percent_encoded(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    out += std::isalnum(byte) || c == '-' || c == '_' ? std::string(1, c)
                                                      : fmt::format("%{:02X}", byte);
  }
  return out;
}

LbValues app_values(const LbOptions& o, const LbServer& server, bool explain) {
  const Address node = parse_address(server.node).value_or(Address{});
  LbValues values = common_values(o, explain);
  values.update({{"upload_regex", kUploadRegex},
                 {"app_port", server.port},
                 {"app_port_is_80", server.port == 80},
                 {"backend", o.app_backend},
                 {"serve_files", o.serve_files},
                 {"node", server.node},
                 {"node_host", node.host},
                 {"node_port", node.port}});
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

std::vector<ServerGroup> group_servers(const std::vector<LbServer>& servers) {
  std::vector<ServerGroup> groups;
  for (const LbServer& server : servers) {
    const auto group = std::ranges::find_if(groups, [&](const ServerGroup& known) {
      return known.example.node == server.node && known.example.port == server.port;
    });
    if (group == groups.end())
      groups.push_back({server, {server.name}});
    else
      group->names.push_back(server.name);
  }
  return groups;
}

void note_guessed_prefixes(const LbOptions& o, LbPart& part) {
  for (const LbFolder& folder : o.folders) {
    if (!folder.uri_is_guess) continue;
    part.notes.push_back(
        fmt::format("Assumed: the site serves {}/a.jpg as {}a.jpg", folder.path, folder.uri));
    part.notes.push_back(fmt::format("If it does not, add: --uri {}",
                                     shell_word(printable(folder.name) + "=/prefix/")));
  }
}

// With a wrong path, fetch on miss would hand fresh uploads to the application without an error.
void note_paths(const LbOptions& o, LbPart& part) {
  for (const LbFolder& folder : o.folders)
    part.notes.push_back(fmt::format(
        "Only for servers that have {}. On any other, run `syncline lb` there.", folder.path));
}

}  // namespace

std::vector<LbPart> web_server_parts(const LbPlan& plan, bool explain) {
  const LbOptions& o = plan.options;
  std::vector<LbPart> parts;
  const auto groups = group_servers(plan.servers);
  for (const ServerGroup& group : groups) {
    LbValues values = app_values(o, group.example, explain);
    values["question"] = make_part("caddy", "question", "", values).value().text;
    const std::string machine = fmt::format("{}app server: {}", groups.size() == 1 ? "every " : "",
                                            fmt::join(group.names, ", "));
    for (const std::string_view name : {"script", "http", "barrier", "snippet", "checks", "site"}) {
      if (name == "checks" && !o.site.empty()) continue;
      if (name == "site" && o.app_backend.empty()) continue;
      auto part = make_part(program_name(*o.app_server), name, machine, values);
      if (!part) continue;
      part->nodes = group.names;
      // IIS has the folders in its script. A comment in XML could not name an option, either.
      if (name == (o.app_server == LbProgram::iis ? "script" : "snippet")) {
        note_paths(o, *part);
        note_guessed_prefixes(o, *part);
      }
      parts.push_back(*std::move(part));
    }
    if (o.app_server == LbProgram::iis) continue;  // the part names a path of Linux
    LbPart& php = parts.emplace_back(make_part("php", "barrier", machine, values).value());
    php.name = "php";
    php.nodes = group.names;
  }
  return parts;
}

}  // namespace syncline
