#pragma once
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/home/bandwidth.h"
#include "node/replica/api/folder_settings.h"
#include "protocol/error.h"

namespace syncline {

enum class LogLevel : std::uint8_t { debug, info, warning, error };

// Settings for the health checks of load balancers.
struct BalancerConfig {
  std::uint64_t seconds_behind = 10;  // not ready with an older pending change; 1 to 86,400
  bool operator==(const BalancerConfig&) const = default;
};

// The setting `health_port`: "closed", "open", "open+web:PORT", or "open+web:URL".
struct HealthPortSetting {
  bool is_open = false;
  std::uint16_t web_port = 0;  // the checks also need a web server at this TCP port; 0: they do not
  std::string web_host{}, web_path{};  // the URL's HOST[:PORT] and the rest; empty without a URL
  std::string text() const;
  bool operator==(const HealthPortSetting&) const = default;
};

// Returns the `health_port` that checks the same page as this value of `health_page`. An empty or
// invalid value gives one that checks nothing.
HealthPortSetting checking_page(const std::string& health_page);

// What commands call the section [hook]. No section [hooks.NAME] may have this name.
inline constexpr std::string_view kUnnamedHook = "hook";

// A program that is called for events.
struct HookConfig {
  std::vector<std::string> command;  // an absolute path and its arguments; empty: no hook
  std::string user;                  // not empty if there is a command
  std::vector<std::string> events;   // types; empty: all
  std::uint64_t timeout_seconds = 60;
  bool operator==(const HookConfig&) const = default;
};

// Convert to and from the words of config.toml. An unknown word gives nullopt.
std::string_view mode_name(FolderMode mode);
std::optional<FolderMode> mode_named(std::string_view name);
std::optional<DurabilityMode> durability_named(std::string_view name);

// The settings of a server that `syncline config` can also set for all servers.
struct SharedConfig {
  LogLevel log = LogLevel::info;
  HealthPortSetting health_port;
  std::uint64_t rescan_seconds = 3600;     // between full scans; 10 s to 30 days
  std::uint64_t mass_delete_percent = 50;  // 1 to 100: ScanOptions::missing_percent
  Bandwidth bandwidth;
  bool operator==(const SharedConfig&) const = default;
};

// The settings in HOME/config.toml. The node reads them once, when it starts. Each has a row in
// setting_table.cpp.
struct Config : SharedConfig {
  static constexpr const char* kDefaultListen = "[::]:7440";  // IPv4 and IPv6
  static constexpr std::uint16_t kDefaultPort = 7440;
  static constexpr const char* kDefaultHttp = "127.0.0.1:7441";

  std::string name;                     // valid_node_name()
  std::string listen = kDefaultListen;  // UDP HOST:PORT; the port is never 0
  std::string http = kDefaultHttp;      // TCP HOST:PORT; port 0 for any free port
  std::vector<std::string> advertise;   // HOST:PORT for peers to dial; if empty, from `listen`
  std::vector<std::string> discover;    // HOST:PORT; names and addresses of the other members
  std::string key_file;                 // an absolute path; empty for none
  bool ephemeral = false;               // this server's disk ends with it
  bool archive = false;                 // no peer can cut its history; it is never ephemeral
  bool bootstrap = false;               // become fully synced if no fully synced member is found
  std::uint64_t grace_s = 25;           // for the hand-over at SIGTERM
  bool ready_without_majority = false;  // serve readers while cut off from most members
  std::map<std::string, FolderSettings> folders;  // by name
  BalancerConfig balancer;
  HookConfig hook;
  std::map<std::string, HookConfig> hooks{};  // further ones, by name; each has a command
  bool operator==(const Config&) const = default;
};

// Parses the text of `file`. Fails with Error::invalid, "FILE:LINE: what". Unknown keys are errors,
// so that a misspelt key is noticed.
Result<Config> parse_config(std::string_view text, const std::string& file);

// Returns the value of a variable, or "" if it is not set.
using Environment = std::function<std::string(const char* name)>;
std::string process_variable(const char* name);

// Returns `config` with the SYNCLINE_* variables in place of the settings that belong to one
// server. SYNCLINE_FOLDER, _MODE and _DURABILITY are for `first_folder`, if there is one. An
// empty variable counts as not set. Fails with Error::invalid, "VARIABLE: what".
Result<Config> with_environment(Config config, const std::string& first_folder,
                                const Environment& variable = process_variable);

// Returns the text of the file, with comments. Every string in `config` must be UTF-8.
std::string config_text(const Config& config);

// Returns `text` with the path, the mode and the durability of one folder changed. All other lines
// stay as they are. Fails with Error::invalid if `text` is malformed, or if it has the folder in
// another form than a section [folders.NAME].
Result<std::string> with_folder(std::string_view text, const std::string& file,
                                const std::string& name, const FolderSettings& settings);

}  // namespace syncline
