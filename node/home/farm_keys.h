#pragma once
#include "node/home/config.h"

// The keys of config.toml that `syncline config` sets for all servers. Thread-safe.
namespace syncline {

// What these keys change. Paths, addresses and the hook are out of their reach.
struct FarmValues {
  HistoryPolicy history;
  AttributeOptions attributes;
  std::uint64_t rescan_seconds = 0, mass_delete_percent = 0;
  Bandwidth bandwidth;
  bool operator==(const FarmValues&) const = default;
};
FarmValues farm_values(const Config& config, const FolderSettings& folder);

struct FarmKey {
  std::string name;
  bool is_per_folder = false;  // otherwise it is in [limits]
};
// Returns all keys: those of a folder by name, then the others by name.
const std::vector<FarmKey>& farm_keys();
// Fails with Error::invalid and a line that suggests what to type instead.
Result<FarmKey> find_farm_key(const std::string& name);

// Convert to and from a value as it is typed: without quotes, and a list with commas. A bad value
// fails with Error::invalid, "KEY: what".
Result<FarmValues> with_farm_value(const FarmValues& values, const FarmKey& key,
                                   const std::string& text);
std::string farm_value_text(const FarmValues& values, const FarmKey& key);

}  // namespace syncline
