#include "node/home/config.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstdlib>
#include <functional>
#include <map>
#include <optional>

#include "protocol/address.h"
#include "protocol/control/text.h"
#include "protocol/limits.h"
#include "protocol/member.h"

// Compiled in here, the only file that reads TOML; errors as values.
#undef TOML_HEADER_ONLY
#undef TOML_SHARED_LIB
#define TOML_HEADER_ONLY 1
#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include "protocol/control/native_path.h"

namespace syncline {
namespace {

constexpr std::array<std::string_view, 4> kLevels{"debug", "info", "warning", "error"};
constexpr std::array<std::string_view, 2> kDurabilities{"group", "strict"};
constexpr std::array<std::string_view, 3> kModes{"send-receive", "receive-only", "send-only"};
constexpr std::array<std::string_view, 3> kOwners{"name", "number", "off"};
constexpr std::array<std::string_view, 3> kBrakeModes{"off", "alarm", "hold"};
constexpr std::int64_t kRescanMin = 10, kRescanMax = 30 * 24 * 3600;
constexpr std::int64_t kBehindMax = 24 * 3600, kGraceMax = 24 * 3600;

// Describes a bad value. nullopt means that the value was stored in the config.
using Problem = std::optional<std::string>;
using Take = std::function<Problem(const toml::node&)>;
using Keys = std::map<std::string_view, Take, std::less<>>;

std::optional<std::string> text_of(const toml::node& node) {
  return node.value_exact<std::string>();
}

Problem address(const toml::node& node, bool any_port, std::string& into) {
  const auto text = text_of(node);
  if (!text) return "must be a string, \"HOST:PORT\"";
  const auto parsed = parse_address(*text);
  if (!parsed) return parsed.error().message;
  if (parsed->port == 0 && !any_port) return "the port must not be 0: the other nodes must find it";
  into = *text;
  return std::nullopt;
}

Problem advertise(const toml::node& node, std::vector<std::string>& into) {
  const toml::array* list = node.as_array();
  if (!list || list->size() > limits::addresses)
    return fmt::format("must be a list of at most {} \"HOST:PORT\"", limits::addresses);
  into.clear();
  for (const toml::node& item : *list) {
    if (const Problem problem = address(item, false, into.emplace_back())) return problem;
    if (parse_address(into.back())->is_wildcard())
      return "must name an address that others can reach";
  }
  return std::nullopt;
}

// A host without a port gets the default port.
Problem discover(const toml::node& node, std::vector<std::string>& into) {
  const toml::array* list = node.as_array();
  if (!list || list->size() > limits::addresses)
    return fmt::format("must be a list of at most {} \"HOST\" or \"HOST:PORT\"", limits::addresses);
  into.clear();
  for (const toml::node& item : *list) {
    std::string text = text_of(item).value_or("");
    if (text.ends_with(']') || text.find(':') == std::string::npos)
      text += fmt::format(":{}", Config::kDefaultPort);
    if (const Problem problem = address(toml::value(text), false, into.emplace_back()))
      return problem;
  }
  return std::nullopt;
}

template <class E, std::size_t N>
Problem word(const toml::node& node, const std::array<std::string_view, N>& words, E& into) {
  const auto text = text_of(node);
  for (std::size_t i = 0; text && i < N; ++i) {
    if (*text != words[i]) continue;
    into = static_cast<E>(i);
    return std::nullopt;
  }
  return fmt::format("must be one of \"{}\"", fmt::join(words, "\", \""));
}

Problem node_name(const toml::node& node, std::string& into) {
  const auto text = text_of(node);
  if (!text || !valid_node_name(*text))
    return fmt::format(
        "must be 1 to {} letters, digits, '.', '-' or '_', the first a letter or digit",
        limits::node_name_bytes);
  into = *text;
  return std::nullopt;
}

Problem absolute_path(const toml::node& node, std::string& into) {
  const auto text = text_of(node);
  if (!text || !is_absolute_path(*text)) return "must be an absolute path";
  if (text->size() > limits::path_bytes || text->find('\0') != std::string::npos)
    return "is not a usable path";
  into = with_slashes(*text);
  return std::nullopt;
}

Problem flag(const toml::node& node, bool& into) {
  const auto value = node.value_exact<bool>();
  if (!value) return "must be true or false";
  into = *value;
  return std::nullopt;
}

Problem number(const toml::node& node, std::int64_t least, std::int64_t most, std::uint64_t& into) {
  const auto value = node.value_exact<std::int64_t>();
  if (!value || *value < least || *value > most)
    return fmt::format("must be a number from {} to {}", least, most);
  into = static_cast<std::uint64_t>(*value);
  return std::nullopt;
}

Problem rate(const toml::node& node, std::string& into) {
  const auto text = text_of(node);
  const auto parsed = parse_rate(text.value_or(""));
  if (!parsed) return parsed.error().message;
  into = *text;
  return std::nullopt;
}

Problem schedule(const toml::node& node, std::vector<std::string>& into) {
  const toml::array* list = node.as_array();
  if (!list || list->size() > limits::rate_periods)
    return fmt::format("must be a list of at most {} periods", limits::rate_periods);
  into.clear();
  for (const toml::node& item : *list) {
    const auto text = text_of(item);
    const auto parsed = parse_rate_period(text.value_or(""));
    if (!parsed) return parsed.error().message;
    into.push_back(*text);
  }
  return std::nullopt;
}

Problem strings(const toml::node& node, std::vector<std::string>& into) {
  const toml::array* list = node.as_array();
  if (!list || !(list->empty() || list->is_homogeneous<std::string>()))
    return "must be a list of strings, [\"like\", \"this\"]";
  into.clear();
  for (const toml::node& item : *list) into.push_back(*text_of(item));
  return std::nullopt;
}

Keys hook_keys(HookConfig& hook) {
  static constexpr auto kTypes =
      std::to_array<std::string_view>({"arrived", "written", "deleted", "conflict", "unwell",
                                       "well", "brake", "joined", "started", "lost"});
  constexpr std::int64_t kMaxSeconds = 24 * 3600;
  using Node = const toml::node&;
  const auto command = [&hook](Node n) -> Problem {
    if (Problem problem = strings(n, hook.command); problem || hook.command.empty()) return problem;
    return absolute_path(n.as_array()->front(), hook.command.front());
  };
  const auto events = [&hook](Node n) -> Problem {
    Problem problem = strings(n, hook.events);
    for (std::size_t i = 0, type = 0; !problem && i < hook.events.size(); ++i)
      problem = word((*n.as_array())[i], kTypes, type);
    return problem;
  };
  return {{"command", command},
          {"events", events},
          {"user",
           [&hook](Node n) {
             hook.user = text_of(n).value_or("");
             return Problem{};
           }},
          {"timeout_seconds",
           [&hook](Node n) { return number(n, 1, kMaxSeconds, hook.timeout_seconds); }}};
}

class Loader {
 public:
  explicit Loader(const std::string& file) : file_(file) {}

  Status take(const toml::table& table, const Keys& keys, const std::string& prefix) const {
    for (const auto& [key, value] : table) {
      const std::string name = prefix + printable(key.str());
      const auto known = keys.find(key.str());
      if (known == keys.end())
        return bad(key.source().begin.line, fmt::format("unknown key \"{}\"", name));
      if (const Problem problem = known->second(value))
        return bad(value.source().begin.line, fmt::format("{}: {}", name, *problem));
    }
    return {};
  }

  tl::unexpected<Error> bad(std::uint32_t line, std::string_view what) const {
    return fail(Error::Code::invalid, fmt::format("{}:{}: {}", file_, line, what));
  }

 private:
  const std::string& file_;
};

// Reads a key whose value is a table. Stores an error in that table, with its line, in `inner`.
Take table_of(const Loader& loader, std::string name, Keys keys, Status& inner) {
  return [&loader, name = std::move(name), keys = std::move(keys),
          &inner](const toml::node& node) -> Problem {
    const toml::table* table = node.as_table();
    if (!table) return fmt::format("must be a section, [{}]", name);
    inner = loader.take(*table, keys, name + ".");
    return std::nullopt;
  };
}

Keys folder_keys(FolderSettings& folder) {
  constexpr std::int64_t kMaxDays = 3650, kMaxCount = 100'000'000;
  using Node = const toml::node&;
  const auto within = [](std::int64_t least, std::int64_t most, std::uint64_t& into) -> Take {
    return [=, &into](Node n) { return number(n, least, most, into); };
  };
  AttributeOptions& attributes = folder.attributes;
  HistoryPolicy& history = folder.history;
  return {{"path", [&](Node n) { return absolute_path(n, folder.path); }},
          {"durability", [&](Node n) { return word(n, kDurabilities, folder.durability); }},
          {"mode", [&](Node n) { return word(n, kModes, folder.mode); }},
          {"owners", [&](Node n) { return word(n, kOwners, attributes.owners); }},
          {"acls", [&](Node n) { return flag(n, attributes.acls); }},
          {"xattrs", [&](Node n) { return flag(n, attributes.xattrs); }},
          {"holes", [&](Node n) { return flag(n, attributes.holes); }},
          {"safe_links", [&](Node n) { return flag(n, attributes.safe_links); }},
          {"days", within(0, kMaxDays, history.days)},
          {"max_disk_percent", within(0, 100, history.max_disk_percent)},
          {"min_free_percent", within(0, 100, history.min_free_percent)},
          {"max_versions", within(1, kMaxCount, history.max_versions)},
          {"protect_after_seconds", within(0, kMaxCount, history.protect_after_seconds)},
          {"brake", [&](Node n) { return word(n, kBrakeModes, history.brake); }},
          {"brake_files", within(1, kMaxCount, history.brake_files)},
          {"brake_percent", within(0, 100, history.brake_percent)}};
}

// Reads the sections [folders.NAME]. Stores an error in one of them, with its line, in `inner`.
Problem folder_sections(const Loader& loader, const toml::node& node, Config& into, Status& inner) {
  const toml::table* table = node.as_table();
  if (!table || table->size() > limits::folders)
    return fmt::format("must be at most {} sections, [folders.NAME]", limits::folders);
  for (const auto& [key, section] : *table) {
    const std::string name(key.str());
    if (!section.is_table() || !valid_folder_name(name))
      return fmt::format("\"{}\" must be a section with a folder's name, [folders.NAME]",
                         printable(name));
    inner =
        loader.take(*section.as_table(), folder_keys(into.folders[name]), "folders." + name + ".");
    if (!inner) break;
  }
  return std::nullopt;
}

// Returns the keys outside all sections.
Keys top_keys(Config& c) {
  using Node = const toml::node&;
  return {
      {"name", [&](Node n) { return node_name(n, c.name); }},
      {"listen", [&](Node n) { return address(n, false, c.listen); }},
      {"http", [&](Node n) { return address(n, true, c.http); }},
      {"advertise", [&](Node n) { return advertise(n, c.advertise); }},
      {"discover", [&](Node n) { return discover(n, c.discover); }},
      {"key_file",
       [&](Node n) { return text_of(n) == "" ? Problem{} : absolute_path(n, c.key_file); }},
      {"ephemeral", [&](Node n) { return flag(n, c.ephemeral); }},
      {"begin", [&](Node n) { return flag(n, c.begin); }},
      {"grace_s", [&](Node n) { return number(n, 0, kGraceMax, c.grace_s); }},
      {"log", [&](Node n) { return word(n, kLevels, c.log); }},
      {"ready_without_majority", [&](Node n) { return flag(n, c.ready_without_majority); }},
  };
}

Keys limits_keys(Config& c) {
  using Node = const toml::node&;
  return {{"rescan_seconds",
           [&](Node n) { return number(n, kRescanMin, kRescanMax, c.rescan_seconds); }},
          {"mass_delete_percent", [&](Node n) { return number(n, 1, 100, c.mass_delete_percent); }},
          {"upload", [&](Node n) { return rate(n, c.bandwidth.upload); }},
          {"schedule", [&](Node n) { return schedule(n, c.bandwidth.schedule); }}};
}

Keys balancer_keys(BalancerConfig& c) {
  using Node = const toml::node&;
  return {
      {"agent", [&](Node n) { return text_of(n) == "" ? Problem{} : address(n, true, c.agent); }},
      {"seconds_behind", [&](Node n) { return number(n, 1, kBehindMax, c.seconds_behind); }}};
}

// Gives `take` a value that was typed without the quotes and brackets of TOML. The text counts as
// a string, a number, a flag, or a list with commas: the first of these that the key accepts.
Problem take_text(const Take& take, const std::string& text) {
  const Problem problem = take(toml::value(text));
  if (!problem) return problem;
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error == std::errc{} && end == text.data() + text.size() && !take(toml::value(value)))
    return std::nullopt;
  const bool yes = text == "true" || text == "1";
  if ((yes || text == "false" || text == "0") && !take(toml::value(yes))) return std::nullopt;
  if (!problem->starts_with("must be a list")) return problem;
  toml::array list;
  for (std::size_t at = 0; (at = text.find_first_not_of(", ", at)) != std::string::npos;) {
    const std::string item = text.substr(at, text.find(',', at) - at);
    list.push_back(item.substr(0, item.find_last_not_of(' ') + 1));
    at += item.size();
  }
  return take(list);
}

}  // namespace

Result<Config> parse_config(std::string_view text, const std::string& file) {
  const Loader loader(file);
  const toml::parse_result parsed = toml::parse(text, std::string_view(file));
  if (!parsed)
    return loader.bad(parsed.error().source().begin.line, printable(parsed.error().description()));

  Config c;
  Status folder, bounds, balancer, hook;
  Keys keys = top_keys(c);
  keys["folders"] = [&](const toml::node& n) { return folder_sections(loader, n, c, folder); };
  keys["limits"] = table_of(loader, "limits", limits_keys(c), bounds);
  keys["balancer"] = table_of(loader, "balancer", balancer_keys(c.balancer), balancer);
  keys["hook"] = table_of(loader, "hook", hook_keys(c.hook), hook);
  const Status all = loader.take(parsed.table(), keys, "");
  for (const Status& status : {all, folder, bounds, balancer, hook})
    if (!status) return tl::unexpected(status.error());
  if (c.name.empty()) return loader.bad(1, "\"name\" is missing");
  if (!c.hook.command.empty() && c.hook.user.empty())
    return loader.bad(parsed.table().get("hook")->source().begin.line,
                      "[hook] needs the name of a user to run as, such as user = \"www-data\"");
  return c;
}

std::string process_variable(const char* name) {
  const char* value = std::getenv(name);
  return value ? value : "";
}

Result<Config> with_environment(Config config, const std::string& first_folder,
                                const Environment& variable) {
  Keys top = top_keys(config);
  if (const auto folder = config.folders.find(first_folder); folder != config.folders.end())
    top["folder"] = folder_keys(folder->second).at("path");
  const std::pair<std::string, Keys> sections[] = {
      {"", top}, {"balancer_", balancer_keys(config.balancer)}, {"hook_", hook_keys(config.hook)}};
  for (const auto& [section, keys] : sections) {
    for (const auto& [key, take] : keys) {
      std::string name = fmt::format("SYNCLINE_{}{}", section, key);
      for (char& c : name) c = static_cast<char>(std::toupper(c));
      const std::string text = variable(name.c_str());
      if (const Problem problem = text.empty() ? Problem{} : take_text(take, text))
        return fail(Error::Code::invalid, fmt::format("{}: {}", name, *problem));
    }
  }
  if (!config.hook.command.empty() && config.hook.user.empty())
    return fail(
        Error::Code::invalid,
        "SYNCLINE_HOOK_COMMAND needs a user to run as, such as SYNCLINE_HOOK_USER=www-data");
  return config;
}

std::string_view mode_name(FolderMode mode) { return kModes[static_cast<std::size_t>(mode)]; }

template <class E, std::size_t N>
static std::optional<E> named(std::string_view name, const std::array<std::string_view, N>& words) {
  const auto it = std::find(words.begin(), words.end(), name);
  return it == words.end() ? std::nullopt : std::optional(static_cast<E>(it - words.begin()));
}
std::optional<FolderMode> mode_named(std::string_view name) {
  return named<FolderMode>(name, kModes);
}
std::optional<DurabilityMode> durability_named(std::string_view name) {
  return named<DurabilityMode>(name, kDurabilities);
}

// A TOML basic string.
static std::string quoted(std::string_view text) {
  std::string out = "\"";
  for (const char ch : text) {
    const auto byte = static_cast<unsigned char>(ch);
    if (ch == '"' || ch == '\\') {
      out += '\\', out += ch;
    } else if (byte < 0x20 || byte == 0x7f) {
      out += fmt::format("\\u{:04x}", byte);
    } else {
      out += ch;
    }
  }
  return out + '"';
}

template <class E, std::size_t N>
static std::string quoted_word(E value, const std::array<std::string_view, N>& words) {
  return quoted(words[static_cast<std::size_t>(value)]);
}

static std::string folder_heading(std::string_view name) {
  const bool is_bare = std::ranges::all_of(
      name, [](unsigned char c) { return c < 0x80 && (std::isalnum(c) || c == '-' || c == '_'); });
  return fmt::format("[folders.{}]\n", is_bare ? std::string(name) : quoted(name));
}

static std::string path_line(std::string_view path) {
  return path.empty() ? "" : "path = " + quoted(path) + "\n";
}

static std::string folder_text(const std::string& name, const FolderSettings& folder) {
  const AttributeOptions& a = folder.attributes;
  const HistoryPolicy& h = folder.history;
  return fmt::format(
      R"(
# Each folder has a section like this one. `syncline folder add` and `remove` set its path.
{}{}# group: a received file is visible at once, and is synced to disk together with others.
# strict: each file is synced to disk before it becomes visible.
durability = {}
# send-receive, receive-only (local changes are not published), or send-only (remote changes are
# not applied). `syncline folder list` shows what is held back.
mode = {}

# What is synced besides modes and times. Owners travel by "name" or "number", or are "off".
# safe_links leaves out symlinks that lead out of the folder.
owners = {}
acls = {}
xattrs = {}
holes = {}
safe_links = {}

# How long the history keeps replaced and deleted files; 0 keeps none.
days = {}
# What had been live for so long is protected: it stays for all its days, unless you approve.
protect_after_seconds = {}
# The rest goes sooner if the history takes more of the disk than this, or leaves less of it free.
max_disk_percent = {}
min_free_percent = {}
max_versions = {}
# What to do if another server destroys so many files, and this share of the folder's bytes, within
# ten minutes: off, alarm, or hold (also apply no more of it until `syncline approve` or `reject`).
brake = {}
brake_files = {}
brake_percent = {}
)",
      folder_heading(name), path_line(folder.path), quoted_word(folder.durability, kDurabilities),
      quoted_word(folder.mode, kModes), quoted_word(a.owners, kOwners), a.acls, a.xattrs, a.holes,
      a.safe_links, h.days, h.protect_after_seconds, h.max_disk_percent, h.min_free_percent,
      h.max_versions, quoted_word(h.brake, kBrakeModes), h.brake_files, h.brake_percent);
}

static std::string list_text(const std::vector<std::string>& items) {
  std::string out;
  for (const std::string_view item : items) out += (out.empty() ? "" : ", ") + quoted(item);
  return out;
}

static std::string hook_text(const HookConfig& hook) {
  return fmt::format(R"([hook]
# A program to call for each event, such as ["/usr/local/bin/purge-cdn"], and the user to run it as.
command = [{}]
user = {}
# The types of events, such as ["arrived", "conflict", "unwell"]. Empty means all.
events = [{}]
timeout_seconds = {})",
                     list_text(hook.command), quoted(std::string_view(hook.user)),
                     list_text(hook.events), hook.timeout_seconds);
}

static std::string membership_text(const Config& c) {
  return fmt::format(
      R"(# Names or addresses at which other members are found, such as ["web.internal"], and the file with
# the cluster's key.
discover = [{}]
key_file = {}
# Whether this server's disk ends with it. It then hands its files over at SIGTERM, for at most
# grace_s seconds, and stops counting when it falls silent.
ephemeral = {}
grace_s = {}
# Whether this server's folder counts as complete if it finds no member that has a complete one.
begin = {})",
      list_text(c.discover), quoted(c.key_file), c.ephemeral, c.grace_s, c.begin);
}

std::string config_text(const Config& c) {
  std::string folders;
  for (const auto& [name, folder] : c.folders) folders += folder_text(name, folder);
  const std::string example = c.advertise.empty() ? "# advertise = [\"192.0.2.7:7440\"]"
                                                  : "advertise = [" + list_text(c.advertise) + "]";
  return fmt::format(
      R"(# The settings of this Syncline node. Restart the node after a change.
name = {}

# The UDP address for links to other nodes. [::] means every interface; 0.0.0.0 only their IPv4.
listen = {}

# The addresses that other nodes should dial. Set them behind NAT or in a container.
{}

{}

# The address for health checks, metrics and waits. Unless it is a loopback address, requests
# other than /healthz and /readyz need "Authorization: Bearer TOKEN", from the file http-token.
http = {}

# debug, info, warning, error
log = {}

# Whether to serve readers while cut off from the majority of three or more members.
ready_without_majority = {}

[limits]
# The time between full scans, which find changes that the system did not report.
rescan_seconds = {}
# If a scan misses more than this share of the files, the folder stops and nothing is deleted. With
# 100, only an empty folder stops. To go on: syncline folder resume NAME --accept-deletions
mass_delete_percent = {}
# The sending rate to all other nodes together: "unlimited", "20 MiB/s", "100 Mbit/s".
upload = {}
# Other rates by local time, such as ["08:00-18:00 5 MiB/s"]. The first match counts.
schedule = [{}]

{}

[balancer]
# The TCP HOST:PORT for HAProxy's agent-check, open to anybody who can reach it. "" turns it off.
agent = {}
# A node that has lacked a change for so long leaves its visitors to the servers that keep up.
seconds_behind = {}
{})",
      quoted(c.name), quoted(c.listen), example, membership_text(c), quoted(c.http),
      quoted_word(c.log, kLevels), c.ready_without_majority, c.rescan_seconds,
      c.mass_delete_percent, quoted(c.bandwidth.upload), list_text(c.bandwidth.schedule),
      hook_text(c.hook), quoted(c.balancer.agent), c.balancer.seconds_behind, folders);
}

// Returns `text` without the three keys that with_folder() sets, and with `added` at the top of the
// section.
static std::string replace_folder_keys(std::string_view text, const toml::table& section,
                                       const std::string& added) {
  const auto is_replaced = [&](std::uint32_t line) {
    return std::ranges::any_of(std::array{"path", "durability", "mode"}, [&](const char* key) {
      const toml::node* value = section.get(key);
      return value && line >= value->source().begin.line && line <= value->source().end.line;
    });
  };
  std::string out;
  for (std::uint32_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (!is_replaced(number)) out.append(line).append("\n");
    if (number == section.source().begin.line) out += added;
  }
  return out;
}

Result<std::string> with_folder(std::string_view text, const std::string& file,
                                const std::string& name, const FolderSettings& settings) {
  auto expected = parse_config(text, file);
  if (!expected) return tl::unexpected(expected.error());
  FolderSettings& folder = expected->folders[name];
  folder.path = settings.path, folder.durability = settings.durability, folder.mode = settings.mode;
  std::string added = path_line(folder.path);
  if (folder.durability != DurabilityMode::group)
    added += "durability = " + quoted_word(folder.durability, kDurabilities) + "\n";
  if (folder.mode != FolderMode::send_receive)
    added += "mode = " + quoted_word(folder.mode, kModes) + "\n";
  const toml::parse_result parsed = toml::parse(text);
  const toml::table* section = parsed.table()["folders"][name].as_table();
  std::string changed = section ? replace_folder_keys(text, *section, added)
                                : fmt::format("{}\n{}{}", text, folder_heading(name), added);
  // TOML has other ways to write a table. Editing lines could damage those.
  if (const auto result = parse_config(changed, file); result && *result == *expected)
    return changed;
  return fail(
      Error::Code::invalid,
      fmt::format("{}: cannot set the path of {}; give each of at most {} folders a section "
                  "[folders.NAME]",
                  file, name, limits::folders));
}

}  // namespace syncline
