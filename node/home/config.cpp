#include "node/home/config.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstdlib>
#include <functional>
#include <map>
#include <optional>

#include "node/home/config_keys.h"
#include "node/home/old_names.h"
#include "protocol/address.h"
#include "protocol/limits.h"
#include "protocol/member.h"
#include "protocol/text/duration.h"
#include "protocol/text/native_path.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::int64_t kRescanMin = 10, kRescanMax = 30 * 24 * 3600;
constexpr std::int64_t kBehindMax = 24 * 3600, kGraceMax = 24 * 3600;

std::optional<std::string> text_of(const toml::node& node) {
  return node.value_exact<std::string>();
}

Problem address(const toml::node& node, bool any_port, std::string& into) {
  const auto text = text_of(node);
  if (!text) return "must be a string, \"HOST:PORT\"";
  const auto parsed = parse_address(*text);
  if (!parsed) return parsed.error().message;
  if (parsed->port == 0 && !any_port)
    return "the port must not be 0, because the other servers must be able to find it";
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

// Takes a number of units, or a text with a unit of its own, such as "30d".
Problem duration(const toml::node& node, std::uint64_t unit_ms, std::int64_t least,
                 std::int64_t most, std::uint64_t& into) {
  const std::string text = node.value_exact<std::string>().value_or("");
  const bool has_unit = text.find_first_not_of("0123456789.") != std::string::npos;
  const auto ms = has_unit ? parse_duration_ms(text) : std::nullopt;
  if (!ms) return number(node, least, most, into);
  if (*ms % unit_ms != 0)
    return unit_ms == kMsPerDay ? "must be whole days" : "must be whole seconds";
  return number(toml::value(static_cast<std::int64_t>(*ms / unit_ms)), least, most, into);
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
                                       "well", "mass_change", "joined", "started", "lost"});
  constexpr std::int64_t kMaxSeconds = 24 * 3600;
  using Node = const toml::node&;
  const auto command = [&hook](Node n) -> Problem {
    if (Problem problem = strings(n, hook.command); problem || hook.command.empty()) return problem;
    return absolute_path(n.as_array()->front(), hook.command.front());
  };
  const auto events = [&hook](Node n) -> Problem {
    Problem problem = strings(n, hook.events);
    for (std::size_t i = 0, type = 0; !problem && i < hook.events.size(); ++i)
      problem = word(toml::value(std::string(current_name(hook.events[i]))), kTypes, type);
    return problem;
  };
  return {{"command", command},
          {"events", events},
          {"user",
           [&hook](Node n) {
             hook.user = text_of(n).value_or("");
             return Problem{};
           }},
          {"timeout_seconds", [&hook](Node n) {
             return duration(n, kMsPerSecond, 1, kMaxSeconds, hook.timeout_seconds);
           }}};
}

class Loader {
 public:
  explicit Loader(const std::string& file) : file_(file) {}

  Status take(const toml::table& table, const Keys& keys, const std::string& prefix) const {
    for (const auto& [key, value] : table) {
      const std::string name = prefix + printable(key.str());
      const auto known = keys.find(current_name(key.str()));
      if (known == keys.end())
        return bad(key.source().begin.line, fmt::format("unknown key \"{}\"", name));
      if (known->first != key.str() && table.contains(known->first))
        return bad(key.source().begin.line,
                   fmt::format("\"{}\" is the old name of \"{}\": remove one of them", name,
                               known->first));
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
      {"archive", [&](Node n) { return flag(n, c.archive); }},
      {"bootstrap", [&](Node n) { return flag(n, c.bootstrap); }},
      {"grace_s", [&](Node n) { return duration(n, kMsPerSecond, 0, kGraceMax, c.grace_s); }},
      {"log", log_key(c)},
      {"health_port", health_port_key(c)},
      {"ready_without_majority", [&](Node n) { return flag(n, c.ready_without_majority); }},
  };
}

Keys balancer_keys(BalancerConfig& c) {
  using Node = const toml::node&;
  return {
      {"agent", [&](Node n) { return text_of(n) == "" ? Problem{} : address(n, true, c.agent); }},
      {"seconds_behind",
       [&](Node n) { return duration(n, kMsPerSecond, 1, kBehindMax, c.seconds_behind); }}};
}

}  // namespace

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
          {"days", [&](Node n) { return duration(n, kMsPerDay, 0, kMaxDays, history.days); }},
          {"max_disk_percent", within(0, 100, history.max_disk_percent)},
          {"min_free_percent", within(0, 100, history.min_free_percent)},
          {"max_versions", within(1, kMaxCount, history.max_versions)},
          {"protect_after_seconds",
           [&](Node n) {
             return duration(n, kMsPerSecond, 0, kMaxCount, history.protect_after_seconds);
           }},
          {"mass_change", [&](Node n) { return word(n, kMassChangeModes, history.mass_change); }},
          {"mass_change_files", within(1, kMaxCount, history.mass_change_files)},
          {"mass_change_percent", within(0, 100, history.mass_change_percent)},
          {"disposable", [&](Node n) { return flag(n, history.disposable); }}};
}

Keys limits_keys(Config& c) {
  using Node = const toml::node&;
  return {
      {"rescan_seconds",
       [&](Node n) { return duration(n, kMsPerSecond, kRescanMin, kRescanMax, c.rescan_seconds); }},
      {"mass_delete_percent", [&](Node n) { return number(n, 1, 100, c.mass_delete_percent); }},
      {"upload", [&](Node n) { return rate(n, c.bandwidth.upload); }},
      {"schedule", [&](Node n) { return schedule(n, c.bandwidth.schedule); }}};
}

Take log_key(Config& c) {
  return [&c](const toml::node& n) { return word(n, kLevels, c.log); };
}

Problem take_text(const Take& take, const std::string& text) {
  const Problem problem = take(toml::value(text));
  if (!problem) return problem;
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error == std::errc{} && end == text.data() + text.size() && !take(toml::value(value)))
    return std::nullopt;
  const bool yes = text == "true" || text == "1";
  if ((yes || text == "false" || text == "0") && !take(toml::value(yes))) return std::nullopt;
  toml::array list;
  if (take(list)) return problem;  // every key that takes a list accepts the empty one
  for (std::size_t at = 0; (at = text.find_first_not_of(", ", at)) != std::string::npos;) {
    const std::string item = text.substr(at, text.find(',', at) - at);
    list.push_back(item.substr(0, item.find_last_not_of(' ') + 1));
    at += item.size();
  }
  return take(list);
}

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
  if (c.archive) c.ephemeral = false;
  return c;
}

std::string process_variable(const char* name) {
  const char* value = std::getenv(name);
  return value ? value : "";
}

static std::string variable_name(std::string_view section, std::string_view key) {
  std::string name = fmt::format("SYNCLINE_{}{}", section, key);
  for (char& c : name) c = static_cast<char>(std::toupper(c));
  return name;
}

Result<Config> with_environment(Config config, const std::string& first_folder,
                                const Environment& variable) {
  Keys top = top_keys(config);
  if (const auto folder = config.folders.find(first_folder); folder != config.folders.end()) {
    const Keys keys = folder_keys(folder->second);
    top.insert({{"folder", keys.at("path")}, *keys.find("mode"), *keys.find("durability")});
  }
  const std::pair<std::string, Keys> sections[] = {
      {"", top}, {"balancer_", balancer_keys(config.balancer)}, {"hook_", hook_keys(config.hook)}};
  for (const auto& [section, keys] : sections) {
    for (const auto& [key, take] : keys) {
      std::string name = variable_name(section, key);
      if (variable(name.c_str()).empty()) name = variable_name(section, old_name(key));
      const std::string text = variable(name.c_str());
      if (const Problem problem = text.empty() ? Problem{} : take_text(take, text))
        return fail(Error::Code::invalid, fmt::format("{}: {}", name, *problem));
    }
  }
  if (!config.hook.command.empty() && config.hook.user.empty())
    return fail(
        Error::Code::invalid,
        "SYNCLINE_HOOK_COMMAND needs a user to run as, such as SYNCLINE_HOOK_USER=www-data");
  if (config.archive) config.ephemeral = false;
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

}  // namespace syncline
