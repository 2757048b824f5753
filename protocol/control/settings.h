#pragma once
#include <cstdint>
#include <string>
#include <vector>

// The request and the reply of `syncline config`.
namespace syncline {

struct SettingEntry {
  // Where the value comes from: this server's config.toml, the farm's setting for all folders, or
  // the farm's setting for this folder.
  enum class Source : std::uint8_t { server, cluster, folder };
  std::string key, value;
  std::string folder;  // empty for a key that is not set by folder
  Source source = Source::server;
  bool is_default = false;  // the source is `server`, and the value is the built-in one
  bool operator==(const SettingEntry&) const = default;
};
struct ConfigReply {
  std::vector<SettingEntry> settings;   // in force on this node, after the change
  std::vector<std::string> absent;      // after a change: the members that get it later
  std::vector<std::string> archives{};  // after a change: other members that may not take it
  bool operator==(const ConfigReply&) const = default;
};
struct ConfigRequest {
  using Reply = ConfigReply;
  enum class Action : std::uint8_t { list, get, set, unset };
  Action action = Action::list;
  std::string key{}, value{};
  std::string folder{};  // empty: all folders
  bool yes = false;      // allows a change that ends the history sooner
  bool operator==(const ConfigRequest&) const = default;
};

}  // namespace syncline
