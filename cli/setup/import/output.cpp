#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/setup/import/tables.h"
#include "cli/table.h"
#include "protocol/address.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr unsigned kUdpPort = 7440;

// These commands are for sh alone, and their words come from the administrator's own configuration.
// So a word is spelled out where shell_word() would print a placeholder.
std::string sh_word(const std::string& text) {
  if (shell_word(text) == text) return text;
  std::string out = "'";
  for (const char c : printable(text)) out += c == '\'' ? "'\\''" : std::string(1, c);
  return out + "'";
}

// Returns one quoted argument for cmd.exe.
std::string cmd_word(std::string_view text) {
  std::string word = "\"";
  for (const char c : printable(text)) word.append(c == '"' ? 2 : 1, c);
  if (word.ends_with('\\')) word += '\\';  // a single backslash would escape the quote
  return word + '"';
}

// A server's system shows in its path. Windows gets commands for cmd.exe.
std::string path_word(const std::string& path) {
  return has_drive(path) ? cmd_word(path) : sh_word(path);
}
std::string comment(const std::string& path, const std::string& text) {
  return (has_drive(path) ? "rem " : "# ") + printable(text);
}

// Returns the prefix length that "24" or "255.255.255.0" means; nullopt for any other mask.
std::optional<unsigned> prefix_length(std::string_view mask, bool v6) {
  for (unsigned bits = 0; bits <= (v6 ? 128u : 32u); ++bits) {
    if (mask == std::to_string(bits)) return bits;
    if (v6) continue;
    const auto m = static_cast<std::uint32_t>(UINT64_MAX << (32 - bits));
    if (mask == fmt::format("{}.{}.{}.{}", m >> 24, m >> 16 & 255, m >> 8 & 255, m & 255))
      return bits;
  }
  return std::nullopt;
}

// Returns an item of `hosts allow` as ADDRESS[/BITS]; nullopt for a name, a wildcard or an odd
// mask.
std::optional<std::string> firewall_network(const std::string& text) {
  const std::string host = text.substr(0, text.find('/'));
  const bool v4 = parse_address(host + ":1") && host.find_first_not_of("0123456789.") == host.npos;
  if (!v4 && !parse_address("[" + host + "]:1")) return std::nullopt;
  if (host == text) return host;
  const auto bits = prefix_length(text.substr(host.size() + 1), !v4);
  if (!bits) return std::nullopt;
  return fmt::format("{}/{}", host, *bits);
}

// Returns the allowed hosts of all modules, because the folders share a port. Empty means any host.
std::vector<std::string> allowed(const ImportResult& result) {
  std::vector<std::string> out;
  for (const ImportFolder& folder : result.folders) {
    if (folder.allow.empty()) return {};
    for (const std::string& item : folder.allow)
      if (std::ranges::find(out, item) == out.end()) out.push_back(item);
  }
  return out;
}

// A stock Debian has no firewall, and nobody knows the tables of one that was set up later. So this
// is a comment.
void firewall(const ImportResult& result, std::vector<std::string>& out) {
  std::vector<std::string> allow = allowed(result);
  for (std::string& item : allow) item = firewall_network(item).value_or(item);
  out.push_back(printable(fmt::format(
      "# If this server has a firewall, allow UDP port {} from {}", kUdpPort,
      allow.empty() ? "the other servers" : fmt::format("{}", fmt::join(allow, ", ")))));
}

// Narrows the rule that the installer has made.
void windows_firewall(const ImportResult& result, std::vector<std::string>& out) {
  std::vector<std::string> networks;
  for (const std::string& item : allowed(result)) {
    if (item == "*") return;
    if (const auto network = firewall_network(item))
      networks.push_back(*network);
    else
      out.push_back("rem hosts allow " + printable(item) +
                    ": add its address to the rule Syncline");
  }
  if (!networks.empty())
    out.push_back(fmt::format("netsh advfirewall firewall set rule name=Syncline new remoteip={}",
                              fmt::join(networks, ",")));
}

// The node is made with the first folder; the others are added to it.
void set_up(const ImportResult& result, const ImportFolder& folder, const std::string& path,
            bool is_source, std::vector<std::string>& out) {
  const bool is_first = &folder == &result.folders.front(), is_cmd = has_drive(path);
  out.push_back(comment(
      path,
      fmt::format(
          "{}: {}on {}{}", folder.name, is_cmd ? "" : "as root ",
          is_source ? "the server that has the files" : "each server that has its copy in " + path,
          is_cmd ? ", in cmd.exe as administrator, after you have run the installer" : "")));
  if (is_first && is_cmd) windows_firewall(result, out);
  if (is_first && !is_cmd) firewall(result, out);
  // The first scan would publish the files that the rules exclude. A server that joins gets the
  // rules from the cluster before it publishes anything.
  if (is_source && !folder.rules.empty()) {
    out.push_back("syncline ignore add --folder " + path_word(path) + " --");
    for (const std::string& rule : folder.rules)
      out.back() += ' ' + (is_cmd ? cmd_word(rule) : sh_word(rule));
  }
  if (!is_first)
    out.push_back("syncline folder add " + path_word(path) + " --name " +
                  (is_cmd ? cmd_word(folder.name) : sh_word(folder.name)));
  else if (is_source)
    out.push_back("syncline init " + path_word(path));
  else
    out.push_back("syncline cluster join - " + path_word(path) + (is_cmd ? "   & " : "   ") +
                  comment(path, "paste the token"));
}

}  // namespace

std::vector<std::string> import_commands(const ImportResult& result) {
  std::vector<std::string> out;
  for (const ImportFolder& folder : result.folders) {
    set_up(result, folder, folder.path, true, out);
    for (const std::string& copy : folder.copies) set_up(result, folder, copy, false, out);
  }
  return out;
}

std::string render(const ImportResult& result) {
  Table table({{"where"}, {"option"}, {"value"}, {"answer"}, {"why"}});
  for (const ImportAnswer& a : result.answers)
    table.row({a.where, a.option, a.value.empty() ? "-" : a.value,
               std::string(verdict_name(a.verdict)), a.text});
  std::string out = result.answers.empty() ? "" : "== Every option\n" + table.text();
  for (const std::string& note : result.notes) out += "Note: " + note + ".\n";
  out += result.ambiguities.empty() ? "\n== Commands\n" : "\n== Not understood\n";
  for (const std::string& ambiguity : result.ambiguities) out += ambiguity + ".\n";
  for (const std::string& line : import_commands(result)) out += line + "\n";
  return out;
}

std::string import_json(const ImportResult& result) {
  using Json = nlohmann::ordered_json;
  Json out{{"answers", Json::array()},
           {"not_understood", result.ambiguities},
           {"folders", Json::array()},
           {"commands", import_commands(result)},
           {"notes", result.notes}};
  for (const ImportAnswer& a : result.answers)
    out["answers"].push_back({{"where", a.where},
                              {"option", a.option},
                              {"value", a.value},
                              {"answer", verdict_name(a.verdict)},
                              {"why", a.text}});
  for (const ImportFolder& f : result.folders)
    out["folders"].push_back(
        {{"name", f.name}, {"path", f.path}, {"copies", f.copies}, {"rules", f.rules}});
  return out.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace syncline
