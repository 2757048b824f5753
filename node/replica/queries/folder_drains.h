#pragma once
#include <map>
#include <vector>

#include "node/replica/barrier/positions.h"
#include "node/replica/queries/settlements.h"

namespace syncline::core {

// Finds out which folders a peer has whole while Drain still waits for a peer that has all of them.
// The health check of a site fails as soon as its own folders are confirmed, so that another site's
// paused or stopped folder does not keep a draining server in that site's load balancer.
class FolderDrains {
 public:
  FolderDrains(Env& env, Gossip& gossip, const Trees& trees, Positions& positions,
               Settlements& settlements)
      : env_(env),
        gossip_(gossip),
        trees_(trees),
        positions_(positions),
        settlements_(settlements) {}

  // Call in every tick while the drain waits for its first confirmation.
  void tick();
  // Cancels the open questions, and forgets the answers.
  void clear() { attempts_.clear(); }
  // Returns the folders that a peer has confirmed since clear().
  std::vector<FolderId> confirmed() const;

 private:
  struct Attempt {
    Request flush;
    std::vector<Request> questions;
    std::uint64_t retry_ms = 0;  // the earliest time for the next attempt
    bool is_confirmed = false;
  };
  void ask_peers(FolderId folder);

  Env& env_;
  Gossip& gossip_;
  const Trees& trees_;
  Positions& positions_;
  Settlements& settlements_;
  std::map<FolderId, Attempt> attempts_;  // the latest one for each folder
};

}  // namespace syncline::core
