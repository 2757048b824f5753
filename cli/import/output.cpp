#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/import/batch.h"
#include "cli/import/tables.h"
#include "cli/render.h"
#include "protocol/address.h"
#include "protocol/control/native_path.h"
#include "protocol/control/text.h"

namespace syncline {
namespace {

constexpr unsigned kUdpPort = 7440, kHttpPort = 7441;
constexpr const char* kHome = "/var/lib/syncline";

std::string toml(const std::string& text) {
  std::string out = "\"";
  for (const char c : printable(text)) {
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  return out + '"';
}

// Reduces `name` to characters that are safe in a folder's name, a path and a shell.
std::string plain_name(const std::string& name) {
  std::string out;
  for (const char c : name)
    out += (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
                   c == '_'
               ? c
               : '-';
  return out.empty() ? "uploads" : out;
}

// Returns `path`, or an example if it is not known.
std::string usable_path(const ImportFolder& folder, const std::string& path) {
  if (path.starts_with('/') || has_drive(path)) return path;
  return (folder.windows ? "C:\\inetpub\\" : "/srv/") + plain_name(folder.name);
}

// A server's system shows in its path. Windows gets commands for cmd.exe.
std::string path_word(const std::string& path) {
  return has_drive(path) ? cmd_word(path) : shell_word(path);
}
std::string comment(const std::string& path, const std::string& text) {
  return (has_drive(path) ? "rem " : "# ") + printable(text);
}

std::string listen_of(const ImportFolder& folder) {
  const std::string port = std::to_string(kUdpPort);
  for (const std::string& host : {folder.listen_host, "[" + folder.listen_host + "]"})
    if (const auto address = parse_address(host + ":" + port)) return address->text();
  return "[::]:" + port;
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

// Returns an item of `hosts allow` as nft takes it; nullopt for a name, a wildcard or an odd mask.
std::optional<std::string> nft_network(const std::string& text) {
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

void firewall(const ImportResult& result, std::vector<std::string>& out) {
  const std::vector<std::string> allow = allowed(result);
  for (const bool six : {false, true}) {
    std::string list;
    for (const std::string& item : allow)
      if (const auto network = nft_network(item);
          network && (item.find(':') != std::string::npos) == six)
        list += (list.empty() ? "" : ", ") + *network;
    if (!list.empty())
      out.push_back(
          fmt::format("nft add rule inet filter input {} saddr '{{ {} }}' udp dport {} accept",
                      six ? "ip6" : "ip", list, kUdpPort));
  }
  for (const std::string& item : allow)
    if (!nft_network(item))
      out.push_back(
          fmt::format("# hosts allow {}: put its address into a rule like these", printable(item)));
  if (allow.empty()) out.push_back(fmt::format("# open UDP port {} between the servers", kUdpPort));
}

// Narrows the rule that the installer has made.
void windows_firewall(const ImportResult& result, std::vector<std::string>& out) {
  std::vector<std::string> networks;
  for (const std::string& item : allowed(result)) {
    if (item == "*") return;
    if (const auto network = nft_network(item))
      networks.push_back(*network);
    else
      out.push_back("rem hosts allow " + printable(item) +
                    ": add its address to the rule Syncline");
  }
  if (!networks.empty())
    out.push_back(fmt::format("netsh advfirewall firewall set rule name=Syncline new remoteip={}",
                              fmt::join(networks, ",")));
}

void write_ignore_file(const ImportFolder& folder, const std::string& path,
                       std::vector<std::string>& out) {
  if (folder.rules.empty()) return;
  if (has_drive(path)) return cmd_write_lines(path + "\\.synclineignore", folder.rules, out);
  std::string write = "printf '%s\\n'";
  for (const std::string& rule : folder.rules) write += " " + shell_word(rule);
  out.push_back(write + " > " + shell_word(path + "/.synclineignore"));
}

// What every server of the system of `path` needs before it gets the folder.
void prepare_servers(const ImportResult& result, const ImportFolder& folder,
                     const std::string& path, std::vector<std::string>& out) {
  const bool first = &folder == &result.folders.front();
  const char* const servers = has_drive(path)
                                  ? ": on every Windows server, in cmd.exe as administrator"
                              : folder.windows ? ": on every Linux server"
                                               : ": on every server";
  if (first || !folder.rules.empty()) out.push_back(comment(path, folder.name + servers));
  if (first) has_drive(path) ? windows_firewall(result, out) : firewall(result, out);
  write_ignore_file(folder, path, out);
}

constexpr const char* kOnSource = ": on the server that has the files";
constexpr const char* kOnCopies =
    ": on each of the others; its folder may hold the copy that rsync made";

// The node is made with the first folder; the others are added to it.
void set_up(const ImportResult& result, const std::string& path, const std::string& other,
            std::vector<std::string>& out) {
  const std::string listen = listen_of(result.folders.front()), name = result.folders.front().name;
  const std::string options = listen == "[::]:7440" ? "" : " --listen " + listen;
  out.push_back(comment(path, name + kOnSource));
  out.push_back("syncline init " + path_word(path) + options);
  out.push_back(comment(other, name + kOnCopies));
  out.push_back("syncline cluster join - " + path_word(other) + options +
                (has_drive(other) ? "   & " : "   ") + comment(other, "paste the token"));
}

void add_folder(const ImportResult& result, const ImportFolder& folder, const std::string& path,
                const std::string& other, std::vector<std::string>& out) {
  const std::string options =
      " --name " + plain_name(folder.name) + (result.strict ? " --durability strict" : "");
  out.push_back(comment(path, folder.name + kOnSource));
  out.push_back("syncline folder add " + path_word(path) + options);
  out.push_back(comment(other, folder.name + kOnCopies));
  out.push_back("syncline folder add " + path_word(other) + options);
}

// `init` names the first folder after its path. `folder add` names the others, and adds their
// paths.
std::string folder_section(const ImportResult& result, const ImportFolder& folder) {
  const bool first = &folder == &result.folders.front();
  if (!first && folder.settings.empty()) return "";
  const std::string path = usable_path(folder, folder.path);
  const std::string name =
      first ? path.substr(path.find_last_of("/\\") + 1) : plain_name(folder.name);
  std::string out = fmt::format("\n[folders.{}]\n", name == plain_name(name) ? name : toml(name));
  if (first)
    out += fmt::format("path = {}\ndurability = \"{}\"\n", toml(path),
                       result.strict ? "strict" : "group");
  for (const auto& [key, value] : folder.settings) out += fmt::format("{} = {}\n", key, value);
  return out;
}

}  // namespace

std::string import_config(const ImportResult& result) {
  std::string out = fmt::format(
      "name = \"web1\" # different on each server; init and join take the host name\n"
      "listen = {}\n"
      "http = \"127.0.0.1:{}\"\n",
      toml(listen_of(result.folders.front())), kHttpPort);
  for (const ImportFolder& folder : result.folders) out += folder_section(result, folder);
  return out;
}

std::string import_ignore(const ImportResult& result, std::size_t i) {
  std::string out;
  for (const std::string& rule : result.folders[i].rules) out += rule + "\n";
  return out;
}

std::vector<std::string> import_commands(const ImportResult& result) {
  std::vector<std::string> out;
  for (const ImportFolder& folder : result.folders) {
    const bool first = &folder == &result.folders.front();
    const std::string path = usable_path(folder, folder.path);
    const std::string other =
        usable_path(folder, folder.other.empty() ? folder.path : folder.other);
    prepare_servers(result, folder, path, out);
    if (has_drive(other) != has_drive(path))
      prepare_servers(result, folder, other, out);
    else if (other != path && !folder.rules.empty())
      out.push_back(
          comment(other, "there and, where the folder is " + path_word(other) + ", in that one"));
    if (first)
      set_up(result, path, other, out);
    else
      add_folder(result, folder, path, other, out);
  }
  return out;
}

std::string render(const ImportResult& result) {
  Table table({{"where"}, {"option"}, {"value"}, {"answer"}, {"why"}});
  for (const ImportAnswer& a : result.answers)
    table.row({a.where, a.option, a.value.empty() ? "-" : a.value,
               std::string(verdict_name(a.verdict)), a.text});
  std::string out = "== Every option\n" + table.text();
  for (const std::string& note : result.notes) out += "Note: " + printable(note) + ".\n";
  if (!result.folders.empty())
    out += fmt::format(
        "\n== {}/config.toml (init and join write it; change it where it says more)\n{}",
        has_drive(result.folders.front().path) ? "C:/ProgramData/Syncline" : kHome,
        import_config(result));
  for (std::size_t i = 0; i < result.folders.size(); ++i)
    if (!result.folders[i].rules.empty())
      out += fmt::format("\n== {}/.synclineignore\n{}",
                         printable(usable_path(result.folders[i], result.folders[i].path)),
                         import_ignore(result, i));
  if (!result.folders.empty()) out += "\n== Commands\n";
  for (const std::string& line : import_commands(result)) out += line + "\n";
  return out;
}

std::string import_json(const ImportResult& result) {
  using Json = nlohmann::ordered_json;
  Json out{{"answers", Json::array()},
           {"folders", Json::array()},
           {"commands", import_commands(result)},
           {"notes", result.notes}};
  for (const ImportAnswer& a : result.answers)
    out["answers"].push_back({{"where", a.where},
                              {"option", a.option},
                              {"value", a.value},
                              {"answer", verdict_name(a.verdict)},
                              {"why", a.text}});
  for (std::size_t i = 0; i < result.folders.size(); ++i)
    out["folders"].push_back({{"name", result.folders[i].name},
                              {"path", result.folders[i].path},
                              {"ignore", import_ignore(result, i)}});
  if (!result.folders.empty()) out["folders"][0]["config"] = import_config(result);
  return out.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace syncline
