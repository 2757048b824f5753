#pragma once
#include <optional>
#include <string>
#include <vector>

#include "node/home/home.h"

namespace syncline {

// The arguments of `init` and `join`. An empty string stands for the default.
struct SetupOptions {
  std::string home;  // absolute (resolve_home)
  std::string folder;
  std::string name;
  std::string listen;
  std::string http;
};

// Creates a home completely or not at all. begin() makes all checks, and creates only directories
// and the lock. finish() writes the files, marks the folder, and writes HOME/cluster last.
// Without a finish() the destructor removes what was created. If the process is killed in between,
// the next begin() reuses what is there.
class HomeSetup {
 public:
  enum class MissingFolder : std::uint8_t { refuse, create };
  // Fails if the home already holds a node, an option is malformed, or the folder is unusable or
  // belongs to another cluster.
  static Result<HomeSetup> begin(const SetupOptions& options,
                                 MissingFolder missing = MissingFolder::refuse);
  HomeSetup(HomeSetup&&) noexcept = default;
  HomeSetup& operator=(HomeSetup&&) = delete;
  ~HomeSetup();

  const std::string& home() const { return home_; }
  const Config& config() const { return config_; }
  const FolderSettings& folder() const { return folder_; }
  std::string folder_name() const;  // the last component of the folder's path

  // Fails if finish() would refuse the folder's disk. Writes to the folder for a moment.
  Status probe_disk() const;

  void advertise(std::vector<std::string> addresses) { config_.advertise = std::move(addresses); }

  // Completes the home. `members` must include this node.
  Status finish(const Identity& identity, const ClusterSecrets& cluster,
                const std::vector<Member>& members);

 private:
  HomeSetup() = default;
  Status create_folder(const std::string& folder);
  Status check_folder(const std::string& folder);
  Status check_marker();
  Status write(const std::string& name, const std::string& text);
  Status mark_folder(const ClusterSecrets& cluster);

  std::string home_;
  Config config_;
  FolderSettings folder_;             // enters `config_` once the cluster has named it
  std::optional<HomeLock> lock_;      // engaged until moved from
  std::vector<std::string> made_;     // directories, outermost first
  std::vector<std::string> written_;  // files
  bool marked_ = false;
};

// Founds a cluster, as `syncline init` does. Returns the new home.
Result<Home> init_home(const SetupOptions& options);

}  // namespace syncline
