#pragma once
#include "node/daemon/commands/runs/command_context.h"
#include "node/home/setting_keys.h"

namespace syncline {

void set_log_level(LogLevel level);  // of the whole process; thread-safe

// Carries out `syncline config`, and puts the farm's settings into force on this node. They are
// values of the cluster's own folder: see MEMBERSHIP.md, "Settings". A setting for one folder
// counts before that for all folders, and both count before config.toml. Loop thread.
//
// An archive takes only the keys of attributes from there. For all others it has values of its own,
// in its index: those that were typed on it, and those of the cluster that have once kept more.
class ClusterSettings : CommandContext {
 public:
  explicit ClusterSettings(const CommandContext& context) : CommandContext(context) {}

  // Puts the settings into force. Call it before a folder starts.
  void update();
  void mark_dirty() { dirty_ = true; }  // the cluster's own folder has changed
  void poll();                          // updates if so; call every turn
  AsyncReply handle(ConfigRequest request);
  // Stores the rules for all servers but archives, or on an archive only for that one. Fails with
  // Error::refused if this server has left the cluster.
  Status set_caches(FolderId folder, const CacheRules& rules);
  // Returns the reply to a change once that has been committed, or the reason why it has not.
  AsyncReply when_stored(ControlReply reply);
  HealthPortSetting health_port() const { return health_port_; }  // as of the last update()
  // The values of `health_page` that are set, by folder. May name a folder that has been removed.
  const std::map<std::string, std::string>& health_pages() const { return health_pages_; }

 private:
  using Source = SettingEntry::Source;
  struct InForce {
    SettingValues values;
    std::map<std::string, Source> sources;  // by key; lacks what config.toml decides
  };
  // By path in the cluster's own folder. An archive's own values have the names of meta values.
  using Texts = std::map<std::string, std::string>;

  Texts read() const;
  static InForce in_force(const SettingValues& of_file, FolderId folder, const Texts& texts,
                          bool is_archive);
  InForce in_force(const LocalFolder& folder, const Texts& texts) const;
  void adopt_what_keeps_more(const LocalFolder& folder);
  void set_own(Texts& texts, FolderId scope, const SettingKey& key,
               const std::optional<Bytes>& value) const;
  void save_own(const Texts& texts);
  Status check_retention(const LocalFolder& folder, const Texts& next) const;
  void log_changes(const Texts& texts);
  void update_caches(FolderId folder);
  Status check_is_member() const;
  Status change(const ConfigRequest& request, const SettingKey& key);
  Result<ConfigReply> carry_out(const ConfigRequest& request);

  Texts texts_;  // as of the last update()
  HealthPortSetting health_port_;
  std::map<std::string, std::string> health_pages_;
  bool dirty_ = false;
};

}  // namespace syncline
