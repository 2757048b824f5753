#include "node/home/setting_keys.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/home/setting_table.h"
#include "protocol/check.h"
#include "protocol/text/spelling.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

// A configuration with one folder, which has the given values and the defaults for all else.
struct ExpandedValues {
  explicit ExpandedValues(const SettingValues& values)
      : folder{.attributes = values.attributes, .history = values.history} {
    static_cast<SharedConfig&>(config) = values;
    folder.health_page = values.health_page;
  }

  // The row's field refers to this object.
  Setting row_of(const SettingKey& key) {
    const Settings rows = key.is_per_folder ? folder_settings(folder) : server_settings(config);
    const Setting* row = find_setting(rows, key.name);
    CHECK(row && row->has(Setting::cluster), key.name);
    return *row;
  }

  Config config;
  FolderSettings folder;
};

std::vector<SettingKey> cluster_keys_of(const Settings& rows, bool is_per_folder) {
  std::vector<SettingKey> keys;
  for (const Setting& row : rows)
    if (row.has(Setting::cluster)) keys.push_back({std::string(row.name), is_per_folder});
  std::ranges::sort(keys, {}, &SettingKey::name);
  return keys;
}

// True for the keys of config.toml, and for the sections that have keys of a single server.
bool is_in_config_file(const std::string& name) {
  Config config;
  FolderSettings folder;
  return name == "hook" || name == "hooks" || name == "balancer" || name == "folders" ||
         find_setting(server_settings(config), name) || find_setting(folder_settings(folder), name);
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
  return {config, folder.history, folder.attributes, folder.health_page};
}

const std::vector<SettingKey>& setting_keys() {
  static const std::vector<SettingKey> keys = [] {
    Config config;
    FolderSettings folder;
    std::vector<SettingKey> all = cluster_keys_of(folder_settings(folder), true);
    for (const SettingKey& key : cluster_keys_of(server_settings(config), false))
      all.push_back(key);
    return all;
  }();
  return keys;
}

Result<SettingKey> find_setting_key(const std::string& name) {
  const auto found = std::ranges::find(setting_keys(), name, &SettingKey::name);
  if (found != setting_keys().end()) return *found;
  // People also type a section before the key, as in history.days.
  const std::string last = name.substr(name.rfind('.') + 1);
  const std::string closest = closest_key(last);
  if (closest != last && is_in_config_file(last))
    return fail(
        Error::Code::invalid,
        printable(name) + " is a setting of a single server; set it in that server's config.toml");
  return fail(Error::Code::invalid,
              fmt::format("unknown key `{}`.{} See: syncline config list", printable(name),
                          closest.empty() ? "" : " Did you mean `" + closest + "`?"));
}

bool is_attribute_key(const SettingKey& key) {
  return ExpandedValues(SettingValues{}).row_of(key).has(Setting::attribute);
}

bool keeps_more(const SettingValues& changed, const SettingValues& values) {
  return changed.history.days > values.history.days ||
         changed.history.protect_after_seconds < values.history.protect_after_seconds;
}

Result<SettingValues> with_setting(const SettingValues& values, const SettingKey& key,
                                   const std::string& text) {
  ExpandedValues changed(values);
  if (const Problem problem = set_typed_text(changed.row_of(key).field, text))
    return fail(Error::Code::invalid, fmt::format("{}: {}", key.name, *problem));
  return setting_values(changed.config, changed.folder);
}

std::string setting_text(const SettingValues& values, const SettingKey& key) {
  return typed_text(ExpandedValues(values).row_of(key).field.get());
}

}  // namespace syncline
