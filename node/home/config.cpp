#include "node/home/config.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>
#include <functional>
#include <map>
#include <optional>

#include "node/home/config_migration.h"
#include "node/home/setting_table.h"
#include "node/home/toml_library.h"
#include "protocol/control/hook_test.h"
#include "protocol/limits.h"
#include "protocol/member.h"
#include "protocol/text/decode.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

// What a table of config.toml may hold: settings, and at the top also sections.
using Take = std::function<Problem(const toml::node&)>;
using Keys = std::map<std::string_view, Take, std::less<>>;

SettingValue from_toml(const toml::node& node) {
  if (const auto* flag = node.as_boolean()) return {flag->get()};
  if (const auto* number = node.as_integer()) return {number->get()};
  if (const auto* text = node.as_string()) return {text->get()};
  if (!node.is_array()) return {};
  SettingValue::List list;
  for (const toml::node& item : *node.as_array()) list.push_back(from_toml(item));
  return {std::move(list)};
}

Keys toml_keys(const Settings& settings) {
  Keys keys;
  for (const Setting& setting : settings)
    keys[setting.name] = [set = setting.field.set](const toml::node& node) {
      return set(from_toml(node));
    };
  return keys;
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

  std::unexpected<Error> bad(std::uint32_t line, std::string_view what) const {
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
    const Keys keys = toml_keys(folder_settings(into.folders[name]));
    inner = loader.take(*section.as_table(), keys, "folders." + name + ".");
    if (!inner) break;
  }
  return std::nullopt;
}

// Reads the sections [hooks.NAME]. Stores an error in one of them, with its line, in `inner`.
Problem hook_sections(const Loader& loader, const toml::node& node, Config& into, Status& inner) {
  const toml::table* table = node.as_table();
  if (!table || table->size() > limits::named_hooks)
    return fmt::format("must be at most {} sections, [hooks.NAME]", limits::named_hooks);
  for (const auto& [key, section] : *table) {
    const std::string name(key.str());
    if (!section.is_table() || !valid_node_name(name) || name == kUnnamedHook)
      return fmt::format("\"{}\" must be a section with a plain name, such as [hooks.mail]",
                         printable(name));
    HookConfig& hook = into.hooks[name];
    inner = loader.take(*section.as_table(), toml_keys(hook_settings(hook)), "hooks." + name + ".");
    if (inner && (hook.command.empty() || hook.user.empty()))
      inner = loader.bad(section.source().begin.line,
                         fmt::format("[hooks.{}] needs a command, and the name of a user to run "
                                     "as, such as user = \"www-data\"",
                                     name));
    if (!inner) break;
  }
  return std::nullopt;
}

std::string variable_name(std::string_view section, std::string_view key) {
  std::string name = fmt::format("SYNCLINE_{}{}", section, key == "path" ? "folder" : key);
  for (char& c : name) c = static_cast<char>(std::toupper(c));
  return name;
}

// Of several bad variables, reports the first in the alphabet.
Status take_variables(std::string_view section, Settings settings, const Environment& variable) {
  std::ranges::sort(settings, {}, [](const Setting& s) { return variable_name("", s.name); });
  for (const Setting& setting : settings) {
    if (!setting.has(Setting::variable)) continue;
    const std::string name = variable_name(section, setting.name);
    std::string text = variable(name.c_str());
    // The Helm chart passes the name of a Kubernetes node, which may have 253 characters.
    if (name == "SYNCLINE_NAME") text = shortened_node_name(text);
    if (name == "SYNCLINE_HOOK_EVENTS") text = migrate_event_list(text);
    if (const Problem problem = text.empty() ? Problem{} : set_typed_text(setting.field, text))
      return fail(Error::Code::invalid, fmt::format("{}: {}", name, *problem));
  }
  return {};
}

// Returns the position after the TOML string that begins at `at`.
std::size_t end_of_toml_string(std::string_view text, std::size_t at) {
  const char quote = text[at];
  const std::string triple(3, quote);
  const std::string_view end =
      std::string_view(triple).substr(0, text.substr(at, 3) == triple ? 3 : 1);
  for (at += end.size(); at < text.size() && !text.substr(at).starts_with(end); ++at) {
    if (quote == '"' && text[at] == '\\') ++at;
  }
  // A multi-line string may have quotes just before its closing ones.
  return end.size() == 1 ? at + 1 : text.find_first_not_of(quote, at);
}

// The TOML library makes a nested table of each part of a dotted key, and walks them recursively.
Status check_key_depth(const Loader& loader, std::string_view text) {
  constexpr std::size_t kMaxKeyParts = 8;
  std::size_t parts = 1;
  for (std::size_t at = 0; at < text.size();) {
    const char c = text[at];
    if (c == '=' || c == ',' || c == '\n') parts = 1;
    if (c == '.' && ++parts > kMaxKeyParts)
      return loader.bad(
          static_cast<std::uint32_t>(1 + std::ranges::count(text.substr(0, at), '\n')),
          fmt::format("a key may have at most {} parts between dots", kMaxKeyParts));
    if (c == '"' || c == '\'')
      at = end_of_toml_string(text, at);
    else
      at = c == '#' ? text.find('\n', at) : at + 1;
  }
  return {};
}

}  // namespace

Result<Config> parse_config(std::string_view bytes, const std::string& file) {
  const std::string text = decode_text(bytes);
  const Loader loader(file);
  if (const Status depth = check_key_depth(loader, text); !depth)
    return std::unexpected(depth.error());
  toml::parse_result parsed = toml::parse(text, std::string_view(file));
  if (!parsed)
    return loader.bad(parsed.error().source().begin.line, printable(parsed.error().description()));
  if (const Status migrated = migrate_config(parsed.table(), file); !migrated)
    return std::unexpected(migrated.error());

  Config c;
  Status folder, bounds, balancer, hook, hooks;
  Keys keys = toml_keys(top_settings(c));
  keys["folders"] = [&](const toml::node& n) { return folder_sections(loader, n, c, folder); };
  keys["limits"] = table_of(loader, "limits", toml_keys(limits_settings(c)), bounds);
  keys["balancer"] =
      table_of(loader, "balancer", toml_keys(balancer_settings(c.balancer)), balancer);
  keys["hook"] = table_of(loader, "hook", toml_keys(hook_settings(c.hook)), hook);
  keys["hooks"] = [&](const toml::node& n) { return hook_sections(loader, n, c, hooks); };
  const Status all = loader.take(parsed.table(), keys, "");
  for (const Status& status : {all, folder, bounds, balancer, hook, hooks})
    if (!status) return std::unexpected(status.error());
  if (c.name.empty()) return loader.bad(1, "\"name\" is missing");
  if (!c.hook.command.empty() && c.hook.user.empty())
    return loader.bad(parsed.table().get("hook")->source().begin.line,
                      "[hook] needs the name of a user to run as, such as user = \"www-data\", "
                      "or user = \"SYSTEM\" on Windows");
  if (c.archive) c.ephemeral = false;
  return c;
}

std::string process_variable(const char* name) {
  const char* value = std::getenv(name);
  return value ? value : "";
}

Result<Config> with_environment(Config config, const std::string& first_folder,
                                const Environment& variable) {
  Settings top = top_settings(config);
  if (const auto folder = config.folders.find(first_folder); folder != config.folders.end())
    for (const Setting& setting : folder_settings(folder->second)) top.push_back(setting);
  const std::pair<std::string_view, Settings> sections[] = {
      {"", top},
      {"limits_", limits_settings(config)},
      {"balancer_", balancer_settings(config.balancer)},
      {"hook_", hook_settings(config.hook)}};
  for (const auto& [section, settings] : sections)
    if (const Status taken = take_variables(section, settings, variable); !taken)
      return std::unexpected(taken.error());
  if (!config.hook.command.empty() && config.hook.user.empty())
    return fail(Error::Code::invalid,
                "SYNCLINE_HOOK_COMMAND needs a user to run as, such as "
                "SYNCLINE_HOOK_USER=www-data, or SYNCLINE_HOOK_USER=SYSTEM on Windows");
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
