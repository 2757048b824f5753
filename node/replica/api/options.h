#pragma once
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/replica/api/folder_settings.h"
#include "node/replica/api/queue_limits.h"
#include "protocol/bytes.h"
#include "protocol/ids.h"
#include "protocol/limits.h"

namespace syncline {

// The limits within which a node tells the load balancer that it is ready for users.
struct ReadyLimits {
  std::uint64_t behind_ms = 10'000;  // how long a peer's change may take to reach this node's disk
  bool without_majority = false;     // stay ready when cut off from more than half of the servers
};

// Tuning of how nodes exchange their logs of changes.
struct GossipLimits {
  // These two decide which peers are told at once that another node's version has arrived here.
  // Telling all of them would cost n² messages for each change in a large cluster.
  std::size_t all_up_to = 8;  // with up to this many connected peers, all are told
  // With more peers, they are ordered in a ring by id, and those at the distances 1, factor,
  // factor² and so on are told.
  std::size_t factor = 2;
  // Every run of a node that writes adds a log, so there can be very many. Up to this number, a
  // pass over the logs may run at every step (see Throttle), and a message may list the logs one by
  // one.
  std::size_t few_logs = 64;
  std::size_t actors = limits::actors;  // the most logs that a node accepts; lower only in tests
  // How many bytes of file contents, sent along with new versions, may be unacknowledged (see
  // PushWindow). This is four times the amount after which a peer sends an acknowledgement. Lower
  // only in tests.
  std::size_t push_window_bytes = 1 << 20;
};

// The settings of a Replica at its start.
struct ReplicaOptions {
  NodeId self;
  std::string name;
  ActorId actor;  // the id of this run; new at each start, so that no version id is used twice
  Bytes actor_certificate;  // ties `actor` to this node; published before the first version
  Key32 actor_secret{};     // the secret of the LogSigner, from which `actor` is derived
  // The last sequence number that this run has used. Above 0 only if the simulator imitates a
  // virtual machine that resumes from a snapshot, and so continues an earlier run.
  std::uint64_t actor_seq = 0;
  // Actor certificates must be signed for this cluster. Nullopt skips that check, for tests whose
  // node ids are not public keys.
  std::optional<ClusterId> cluster{};
  std::map<FolderId, FolderSettings> folders{};
  std::vector<NodeId> members{};  // the members that are known before their records have arrived
  std::uint64_t random_seed = 0;  // for jitter and the choice among peers
  bool founder = true;        // the node was created by `init`, so it had all files from the start
  bool bootstraps = false;    // declares its own copy complete if it meets no member with one
  bool ephemeral = false;     // the node's disk is discarded with it, as in a container
  bool archive = false;       // the node keeps past versions, which no other member can erase
  bool joins_by_key = false;  // it is new, and nobody has confirmed the files that it brings
  ReadyLimits limits{};
  GossipLimits gossip{};
  QueueLimits queues{};
  // A peer's rename of a directory with at least this many paths is applied by one rename, instead
  // of path by path.
  std::size_t directory_rename_min_paths = 128;
  // The timeouts of such a rename grow in proportion to its records, by a fixed time for this many
  // of them. Lower only in tests.
  std::size_t rename_records_per_timeout = 10'000;
};

}  // namespace syncline
