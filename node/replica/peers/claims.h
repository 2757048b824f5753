#pragma once
#include <map>
#include <set>

#include "node/replica/peers/peers.h"

namespace syncline::core {

// Decides when a received part of a log counts as held.
//
// Logs are compacted: the sender leaves out versions that another actor has overwritten. If the
// only holder of the overwriting version loses it, the older version is live again, and a node that
// had counted the log as held would never ask for it. So a part with holes is only claimed until
// this node holds Entries::needs as well. A node that lacks many logs claims most of them, and they
// count together at the end.
class Claims {
 public:
  Claims(Env& env, const Peers& peers);

  bool empty() const { return claims_.empty(); }
  // Returns the seq up to which the actor's log is held or claimed.
  std::uint64_t taken_upto(const ActorId& actor) const;
  // True while a claim up to `seq` waits for its needs. Withdraws a claim that has waited too long,
  // so that the log is requested again.
  bool keep_waiting(const ActorId& actor, std::uint64_t seq);

  // Both return the log positions that count as held from now on.
  VersionVector add(const Peer& sender, const Entries& merged);
  VersionVector tick();
  // Withdraws the claims that wait for what this peer has announced.
  void on_link_down(const NodeId& node);

 private:
  struct Claim {
    std::uint64_t upto = 0;    // 0: withdrawn
    std::uint64_t merged = 0;  // the highest seq in the index
    VersionVector needs{};
    std::set<NodeId> sources{};  // it needs these entries of sources_, too
    std::uint64_t until_ms = 0, backoff_ms = 0;
    bool is_saved = false;

    void withdraw();
  };
  // What all replies of one peer with Entries::needs_announced need. These claims have no timeout:
  // a join may take long, and the peer cannot lose a log while its link is up.
  struct Source {
    std::optional<std::uint64_t> announces;  // Peer::announces when `announced` was taken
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
  std::map<ActorId, Claim> claims_;
  std::map<NodeId, Source> sources_;
  Throttle throttle_;
};

}  // namespace syncline::core
