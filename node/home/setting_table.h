#pragma once
#include "node/home/setting_field.h"

// Describes each setting once. The parser and the writer of config.toml, the SYNCLINE_* variables
// and `syncline config` all work from this table. Private to node/home/. Thread-safe.
namespace syncline {

// The words of config.toml for the values of two enums, in their order.
inline constexpr std::array<std::string_view, 2> kDurabilities{"group", "strict"};
inline constexpr std::array<std::string_view, 3> kModes{"send-receive", "receive-only",
                                                        "send-only"};

// One row of the table.
struct Setting {
  enum Trait : unsigned {
    variable = 1,   // a SYNCLINE_* variable overrides config.toml
    cluster = 2,    // `syncline config` sets it for all servers; its member is in SettingValues
    attribute = 4,  // it says which attributes are synced, so archives follow the cluster, too
  };

  std::string_view name;  // unique among all sections
  SettingField field;
  unsigned traits = 0;
  // The lines above the key in config.toml, without "# ". An empty line stays empty.
  std::string_view comment{};
  // If not nullptr, config.toml gets this text in the place of the key's line.
  const char* placeholder = nullptr;

  bool has(Trait trait) const { return (traits & trait) != 0; }
};
using Settings = std::vector<Setting>;

// Each returns the rows of one section, in the order of config.toml. Their fields refer to the
// argument, which must outlive them.
Settings top_settings(Config& config);  // the keys before the first section
Settings limits_settings(Config& config);
Settings hook_settings(HookConfig& hook);
Settings balancer_settings(BalancerConfig& balancer);
Settings folder_settings(FolderSettings& folder);

// Returns the rows of all sections but those of folders.
Settings server_settings(Config& config);

// Returns nullptr if no row has this name.
const Setting* find_setting(const Settings& settings, std::string_view name);

}  // namespace syncline
