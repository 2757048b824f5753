#pragma once
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/replica/api/folder_settings.h"
#include "protocol/bytes.h"
#include "protocol/ids.h"
#include "protocol/limits.h"

namespace syncline {

// How far a node may be behind and still take readers.
struct ReadyLimits {
  std::uint64_t behind_ms = 10'000;  // age of the oldest change that is pending or not heard of
  bool without_majority = false;     // stay ready when cut off from more than half of the servers
};

struct GossipLimits {
  // Which peers are told at once that another node's version has arrived here.
  std::size_t all_up_to = 8;  // with up to this many links: all peers
  std::size_t factor = 2;     // with more: the peers at distance 1, factor, factor², ... by id
  // Work on up to this many logs is done at once, and messages list them. See Throttle and Claims.
  std::size_t few_logs = 64;
  std::size_t actors = limits::actors;  // lower only in tests
  // Of the PushWindow. Twice what a peer takes before it acknowledges; lower only in tests.
  std::size_t push_window_bytes = 2 << 20;
};

// The settings of a Replica at its start.
struct ReplicaOptions {
  NodeId self;
  std::string name;
  ActorId actor;            // fresh at each start, so that no dot is used twice
  Bytes actor_certificate;  // stored at "actors/<hex>" before the actor's first version
  Key32 actor_secret{};     // of the LogSigner whose id is `actor`
  // The end of the actor's log. Above 0 only where the simulator reverts a process.
  std::uint64_t actor_seq = 0;
  // Actor certificates must be signed for this cluster. Unset where node ids are no public keys.
  std::optional<ClusterId> cluster{};
  std::map<FolderId, FolderSettings> folders{};
  std::vector<NodeId> members{};  // known before their records arrive
  std::uint64_t random_seed = 0;  // for jitter and the choice among peers
  bool founder = true;            // made by `init`, so its folder was fully synced from the start
  bool bootstraps = false;  // becomes fully synced by itself if it meets no fully synced member
  bool ephemeral = false;   // its disk ends with it
  bool archive = false;     // gives up a protected version only for a command on this node
  ReadyLimits limits{};
  GossipLimits gossip{};
  std::size_t whole_from_paths = 128;  // a renamed directory with this many paths moves as a whole
};

}  // namespace syncline
