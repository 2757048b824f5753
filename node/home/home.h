#pragma once
#include <string>
#include <vector>

#include "node/home/config.h"
#include "node/home/home_file.h"
#include "node/link/transport.h"
#include "node/membership/admission.h"

// A node's home directory has mode 0700, and its files 0600. It holds:
// - config.toml: the administrator's settings (config.h).
// - identity: this node's secret keys.
// - cluster: the cluster's id, secrets and first folder. It is written last and completes the home.
// - members: the verified members, so that a node that lost its index still knows its peers.
// - keys: the keys of the cluster and their revocations, for the same reason.
// - trust: the statements that enforce revocations and evictions, likewise. Only if there are any.
// - folders.json: the ids of the folders, and which are paused or being removed (home_folders.h).
// - directory-ID: the owner and the identity of each folder's directory (folder_directory.h).
// - founder: this node's id, if `init` has made it. Its folder is then fully synced from the start.
// - http-token: the bearer token for HTTP.
// - lock, control.sock and index/.
namespace syncline {

struct Identity {
  NodeId node;         // Ed25519 public key
  SigningKey signing;  // the secret key for `node`
  LinkKeys link;       // the same key pair, converted to X25519
};
// Returns new keys from the system's random generator.
Identity make_identity();

// Returns the random secrets of a new cluster with one folder.
ClusterSecrets make_cluster(const std::string& folder_name);

// A folder that this node syncs.
struct HomeFolder {
  FolderId id = 0;
  std::string name;
  FolderSettings settings{};
  bool paused = false;
  bool removing = false;  // removed, but the index still has its disk state
  bool operator==(const HomeFolder&) const = default;
};

struct Home {
  std::string path;  // absolute
  Config config;
  Identity identity;
  ClusterSecrets cluster;
  // Begins with the folder given to `init` or `join`, unless that has been removed.
  std::vector<HomeFolder> folders;
  std::vector<Member> members;  // includes this node; each has passed verify()
  std::vector<ClusterKey> keys;
  std::vector<Bytes> statements;  // not verified
  bool founder = false;           // made by `init`
};

// Reads and checks a home. Fails with Error::not_found if it holds no node. Other errors name the
// file and line. A missing synced folder is no error here: the running node reports that.
Result<Home> load_home(const std::string& path);

// Convert to and from the texts of the files in a home.
std::string identity_text(const Identity& identity);
std::string cluster_text(const ClusterSecrets& cluster);
std::string members_text(const std::vector<Member>& members);
std::string keys_text(const std::vector<ClusterKey>& keys);
std::string trust_text(const std::vector<Bytes>& statements);
Result<ClusterSecrets> parse_cluster(std::string_view text, const std::string& file);

// Returns 1 to limits::addresses addresses for peers to dial: `advertise` if set, else `listen`. A
// wildcard stands for the addresses of all interfaces, or for loopback if there are none. Those in
// the network of one of `peers` (HOST:PORT each) come first. Asks the system; thread-safe.
std::vector<std::string> own_addresses(const Config& config,
                                       const std::vector<std::string>& peers = {});
// Returns the member record for `identity`, with its own signature but no admission.
Member make_member(const Identity& identity, const ClusterId& cluster, const std::string& name,
                   std::vector<std::string> addresses, const NodeId& admitted_by);

// Returns $SYNCLINE_HTTP_TOKEN, else HOME/http-token, which gets 64 hex digits if it is missing.
Result<std::string> http_token(const std::string& home);

// Returns the absolute path of the home: `option` (--home), else $SYNCLINE_HOME, else
// default_home(). Fails with Error::refused if none of them is set.
Result<std::string> resolve_home(const std::string& option);

}  // namespace syncline
