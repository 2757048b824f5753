#pragma once
#include <optional>
#include <string>
#include <vector>

#include "node/home/home.h"
#include "node/home/new_folder.h"

namespace syncline {

// The arguments of `init` and `join`. An empty string stands for the default.
struct SetupOptions {
  std::string home;  // absolute (resolve_home)
  std::string folder;
  std::string name;
  std::string listen;
  std::string http;
  bool archive = false;  // false leaves it to SYNCLINE_ARCHIVE
  std::string owner{};   // see check_new_directory()
};

// Returns whether `path` holds a complete home, usable or not.
bool has_home(const std::string& path);
// Returns the home if an earlier `init` or `join` has made it from these options, and its node is
// still a member. `joined` is the cluster of `join`, and nullopt for `init`. Takes no lock.
std::optional<Home> find_same_home(const SetupOptions& options, std::optional<ClusterId> joined);

// Creates a home completely or not at all. begin() makes all checks, and creates only directories
// and the lock. finish() writes the files, marks the folder, and writes HOME/cluster last.
// Without a finish() the destructor removes what was created. If the process is killed in between,
// the next begin() reuses what is there.
class HomeSetup {
 public:
  enum class MissingFolder : std::uint8_t { refuse, create };
  // Fails if the home already holds a node, an option is malformed, or the folder is unusable or
  // has a marker. `keyed` is a permanent key: the marker of its folder is welcome, and the node is
  // ephemeral unless a variable says otherwise.
  static Result<HomeSetup> begin(const SetupOptions& options,
                                 MissingFolder missing = MissingFolder::refuse,
                                 const Token* keyed = nullptr);
  HomeSetup(HomeSetup&&) noexcept = default;
  HomeSetup& operator=(HomeSetup&&) = delete;
  ~HomeSetup();

  const std::string& home() const { return home_; }
  const Config& config() const { return config_; }
  const FolderSettings& folder() const { return folder_; }
  // Returns the last component of the folder's path.
  std::string folder_name() const { return folder_name_; }

  // Fails if finish() would refuse the folder's disk. Writes to the folder for a moment.
  Status probe_disk() const;

  void advertise(std::vector<std::string> addresses) { config_.advertise = std::move(addresses); }

  // Notes that the folder is the cluster's first copy. Call before finish().
  Status mark_founder(const NodeId& self) { return write("/founder", to_hex(self) + "\n"); }
  // Completes the home. `members` must include this node.
  Status finish(const Identity& identity, const ClusterSecrets& cluster,
                const std::vector<Member>& members);

 private:
  HomeSetup() = default;
  Status check_folder(const std::string& folder);
  Status check_marker(const Token* keyed);
  Status write(const std::string& name, const std::string& text);
  Status mark_folder(const ClusterSecrets& cluster);

  std::string home_;
  Config config_;
  FolderSettings folder_;  // enters `config_` once the cluster has named it
  std::string folder_name_;
  std::string confirmed_owner_;
  std::optional<HomeLock> lock_;   // engaged until moved from
  std::vector<std::string> made_;  // directories of the home, outermost first
  NewFolder new_folder_;
  std::vector<std::string> written_;  // files
  bool marked_ = false;               // by this set-up
  bool found_marker_ = false;
};

// Founds a cluster, as `syncline init` does. Returns the new home.
Result<Home> init_home(const SetupOptions& options);

// Reads a permanent key. Fails with one line that names the file and never quotes it.
Result<Token> read_key_file(const std::string& path);
// Makes the home of a node that has admitted itself with the permanent `key`, and a missing folder.
// Asks nobody: the node finds the other members when it runs.
Status make_keyed_home(const Token& key, const SetupOptions& options);
// Undoes that, for a node that has no part in its cluster yet. Keeps config.toml under the name
// config.toml.old. Call it with the home's lock, while no node runs. After a failure or a kill, the
// call can be repeated.
Status discard_keyed_home(const Home& home);

}  // namespace syncline
