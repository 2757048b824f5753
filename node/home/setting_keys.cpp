#include "node/home/setting_keys.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/home/config_keys.h"
#include "node/home/old_names.h"
#include "protocol/text/spelling.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr const char* kAnyFolder = "any";

Config as_config(const SettingValues& values) {
  Config config;
  config.rescan_seconds = values.rescan_seconds;
  config.mass_delete_percent = values.mass_delete_percent;
  config.bandwidth = values.bandwidth;
  config.log = values.log;
  config.health_port = values.health_port;
  config.folders[kAnyFolder] = {.attributes = values.attributes, .history = values.history};
  return config;
}

// Returns the keys that count for all folders.
Keys server_keys(Config& config) {
  Keys keys = limits_keys(config);
  keys["log"] = log_key(config);
  keys["health_port"] = health_port_key(config);
  return keys;
}

// Returns the file that has these values, and the defaults for all else.
toml::table as_toml(const SettingValues& values) {
  return toml::parse(config_text(as_config(values))).table();
}

std::string typed_form(const toml::node& node) {
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* flag = node.as_boolean()) return flag->get() ? "true" : "false";
  if (const auto* text = node.as_string()) return text->get();
  std::string items;
  for (const toml::node& item : *node.as_array())
    items += (items.empty() ? "" : ", ") + typed_form(item);
  return items;
}

bool is_local_key(const std::string& name) {
  const toml::table file = as_toml({});
  return name == "path" || name == "advertise" || (name != "limits" && file[name]) ||
         file["balancer"][name] || file["hook"][name] || file["folders"][kAnyFolder][name];
}

// Returns "" if no key is close. People also type a part of a long name.
std::string closest_key(std::string_view word) {
  for (std::size_t edits = 0; edits <= 2 && 2 * edits <= word.size(); ++edits)
    for (const SettingKey& key : setting_keys())
      if (within_edits(word, key.name, edits)) return key.name;
  for (const SettingKey& key : setting_keys())
    if (word.size() > 2 && key.name.find(word) != std::string::npos) return key.name;
  return "";
}

}  // namespace

SettingValues setting_values(const Config& config, const FolderSettings& folder) {
  return {folder.history,   folder.attributes, config.rescan_seconds, config.mass_delete_percent,
          config.bandwidth, config.log,        config.health_port};
}

const std::vector<SettingKey>& setting_keys() {
  static const std::vector<SettingKey> keys = [] {
    std::vector<SettingKey> all;
    FolderSettings folder;
    Config config;
    for (const auto& [name, take] : folder_keys(folder))
      if (name != "path" && name != "mode" && name != "durability")
        all.push_back({std::string(name), true});
    for (const auto& [name, take] : server_keys(config)) all.push_back({std::string(name), false});
    return all;
  }();
  return keys;
}

Result<SettingKey> find_setting_key(const std::string& name) {
  const auto found = std::ranges::find(setting_keys(), current_name(name), &SettingKey::name);
  if (found != setting_keys().end()) return *found;
  // People also type a section before the key, as in history.days.
  const std::string last(current_name(name.substr(name.rfind('.') + 1)));
  const std::string closest = closest_key(last);
  if (closest != last && is_local_key(last))
    return fail(
        Error::Code::invalid,
        printable(name) + " is a setting of a single server; set it in that server's config.toml");
  return fail(Error::Code::invalid,
              fmt::format("unknown key `{}`.{} See: syncline config list", printable(name),
                          closest.empty() ? "" : " Did you mean `" + closest + "`?"));
}

bool is_attribute_key(const SettingKey& key) {
  constexpr std::string_view kNames[] = {"owners", "acls", "xattrs", "holes", "safe_links"};
  return std::ranges::count(kNames, key.name) > 0;
}

bool keeps_more(const SettingValues& changed, const SettingValues& values) {
  return changed.history.days > values.history.days ||
         changed.history.protect_after_seconds < values.history.protect_after_seconds;
}

Result<SettingValues> with_setting(const SettingValues& values, const SettingKey& key,
                                   const std::string& text) {
  Config config = as_config(values);
  FolderSettings& folder = config.folders.at(kAnyFolder);
  const Keys keys = key.is_per_folder ? folder_keys(folder) : server_keys(config);
  if (const Problem problem = take_text(keys.at(key.name), text))
    return fail(Error::Code::invalid, fmt::format("{}: {}", key.name, *problem));
  return setting_values(config, folder);
}

std::string setting_text(const SettingValues& values, const SettingKey& key) {
  if (key.name == "health_port") return values.health_port.text();
  const toml::table file = as_toml(values);
  if (key.name == "log") return typed_form(*file["log"].node());
  const auto section = key.is_per_folder ? file["folders"][kAnyFolder] : file["limits"];
  return typed_form(*section[key.name].node());
}

}  // namespace syncline
