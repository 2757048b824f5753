#pragma once
#include <map>
#include <vector>

#include "node/replica/peers/peers.h"

namespace syncline::core {

// Decides when a received part of a log counts as held.
//
// Logs are compacted: the sender leaves out versions that another actor has overwritten. If the
// only holder of the overwriting version loses it, the older version is live again, and a node that
// had counted the log as held would never ask for it. So a part with holes is only claimed until
// this node holds Entries::needs as well.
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
  std::vector<Dot> add(const Entries& merged);
  std::vector<Dot> expire();

 private:
  struct Claim {
    std::uint64_t upto = 0;    // 0: withdrawn
    std::uint64_t merged = 0;  // the highest seq in the index
    VersionVector needs{};
    std::uint64_t until_ms = 0, backoff_ms = 0;
  };
  void save();

  Env& env_;
  const Peers& peers_;
  std::map<ActorId, Claim> claims_;
};

}  // namespace syncline::core
