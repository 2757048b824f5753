#pragma once
#include "node/home/config.h"

// The keys of config.toml that `syncline config` sets for all servers. Thread-safe.
namespace syncline {

// What these keys change. Paths, addresses and the hook are out of their reach.
struct SettingValues : SharedConfig {
  HistoryPolicy history;
  AttributeOptions attributes;
  std::string health_page{};
  bool operator==(const SettingValues&) const = default;
};
SettingValues setting_values(const Config& config, const FolderSettings& folder);

struct SettingKey {
  std::string name;
  bool is_per_folder = false;  // otherwise it is `log`, `health_port`, or in [limits]
};
// Returns all keys: those of a folder by name, then the others by name.
const std::vector<SettingKey>& setting_keys();
// Fails with Error::invalid and a line that suggests what to type instead.
Result<SettingKey> find_setting_key(const std::string& name);

// True for the keys that change SettingValues::attributes.
bool is_attribute_key(const SettingKey& key);
// True if `changed`, which differs from `values` in one key, protects more versions or for longer.
bool keeps_more(const SettingValues& changed, const SettingValues& values);

// Convert to and from a value as it is typed: without quotes, and a list with commas. A bad value
// fails with Error::invalid, "KEY: what".
Result<SettingValues> with_setting(const SettingValues& values, const SettingKey& key,
                                   const std::string& text);
std::string setting_text(const SettingValues& values, const SettingKey& key);

}  // namespace syncline
