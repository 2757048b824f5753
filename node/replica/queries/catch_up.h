#pragma once
#include <map>
#include <optional>
#include <set>

#include "node/replica/peers/gossip.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// The first half of `syncline wait`: waits until this disk has the files that applications on the
// connected servers have finished writing. It asks each peer for its *position*, the end of its log
// of changes, waits for the logs, and then waits for the disk. Unlike the similar wait before a web
// request (see Barriers), it also asks servers that serve no users, and it has no timeout of its
// own.
class CatchUp {
 public:
  // `scope` selects the files to wait for. Folder 0 means all folders, and an empty path means the
  // whole folder. See ChangesQuery for `with_attributes`.
  CatchUp(Env& env, Gossip& gossip, Trees& trees, PathKey scope, bool with_attributes);
  ~CatchUp();
  CatchUp(const CatchUp&) = delete;
  CatchUp& operator=(const CatchUp&) = delete;

  // Returns true once this disk has caught up. Call at every tick until then.
  bool advance();
  // Stops waiting for the peers that have not answered and are not among `alive`.
  void skip_silent_peers(const std::set<NodeId>& alive);
  // For a peer, returns true if its reply or its log has not arrived yet. For this node, returns
  // true once all logs have arrived, so that only the local disk remains to be waited for.
  bool awaits(const NodeId& member) const;
  // True if the member is connected, and its reply covers all of its changes within the scope.
  bool has_complete_reply(const NodeId& member) const;

 private:
  // The state of the query to one peer.
  struct Asked {
    std::optional<Dot> position{};  // the log entry to wait for; unset until the peer replies
    // True if `position` covers all of the peer's changes within the scope.
    bool covers_its_writes = false;
    std::uint64_t again_ms = 0;  // when to ask, if no request is open
    Request request{};
  };

  void ask(const NodeId& node, Asked& asked);
  bool is_on_disk();

  Env& env_;
  Gossip& gossip_;
  Trees& trees_;
  const PathKey scope_;
  const bool with_attributes_;
  std::map<NodeId, Asked> peers_;
  // The last change that must reach the disk. It is set once the peers' logs have arrived.
  std::optional<ChangeTicket> upto_;
  // True if this object has given the path priority over other transfers. The destructor undoes
  // that.
  bool is_urgent_ = false;
};

}  // namespace syncline::core
