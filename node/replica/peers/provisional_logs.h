#pragma once
#include <map>
#include <set>

#include "node/replica/peers/peers.h"

namespace syncline::core {

// Decides when a received part of a log may be added to this node's version vector.
//
// Logs are compacted: the sender leaves out versions that another actor (one run of a node, with
// its own log of changes) has overwritten. If the only node with the overwriting version loses it,
// the older version is current again, and a node whose vector already covered the older version
// would never ask for it. So a part with such holes is merged into the index, but stays
// *provisional* until this node also has the logs with the overwriting versions, which the sender
// lists in Entries::needs. When a node joins, most logs need each other, and they enter the vector
// together at the end.
class ProvisionalLogs {
 public:
  ProvisionalLogs(Env& env, const Peers& peers);

  bool empty() const { return parts_.empty(); }
  // Returns the sequence number up to which the actor's log has been received, including a
  // provisional part.
  std::uint64_t taken_upto(const ActorId& actor) const;
  // True if a provisional part reaches `seq` and is still waiting for the logs that it needs. A
  // part that has waited too long is withdrawn, so that the log is requested again.
  bool keep_waiting(const ActorId& actor, std::uint64_t seq);

  // add() registers entries that have been merged into the index. Both methods return the log
  // positions that the caller must now add to the version vector.
  VersionVector add(const Peer& sender, const Entries& merged);
  VersionVector tick();
  // Withdraws the provisional parts that wait for logs which this peer has announced.
  void on_link_down(const NodeId& node);

  void check_invariants(InvariantReport& report) const;

 private:
  // The provisional part of one actor's log. `upto` is never above `merged`.
  struct Part {
    std::uint64_t upto = 0;    // its last sequence number, or 0 if it was withdrawn
    std::uint64_t merged = 0;  // how far the log is merged into the index; survives a restart
    VersionVector needs{};
    std::set<NodeId> sources{};  // it also needs the logs in these entries of `sources_`
    std::uint64_t until_ms = 0, backoff_ms = 0;
    bool is_saved = false;

    void withdraw();
  };
  // The logs that all replies of one peer need, if they are too many to list in each reply
  // (Entries::needs_announced). Parts that wait for these have no timeout, because a join may take
  // long, and the peer cannot lose a log while it stays connected.
  struct Source {
    std::optional<std::uint64_t> announces;  // Peer::announces when `announced` was copied
    // The needs from the peer's version vector, and the further ones that its replies have listed.
    VersionVector announced, listed;
  };
  void add_source(const Peer& sender, const VersionVector& listed);
  std::size_t size() const;
  VersionVector find_met() const;
  void count(const VersionVector& positions);
  VersionVector expire() const;
  void erase(const ActorId& actor);

  Env& env_;
  const Peers& peers_;
  std::map<ActorId, Part> parts_;
  std::map<NodeId, Source> sources_;
  Throttle throttle_;
};

}  // namespace syncline::core
