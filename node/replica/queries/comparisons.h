#pragma once
#include <map>

#include "node/replica/api/views.h"
#include "node/replica/peers/gossip.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// Compares the live versions of this node's folders with those of the linked members, for `verify`.
// Equal version vectors do not prove that they are equal: see Forks.
//
// Each node sums its versions up, a page at a time. The sums do not depend on where the pages end.
class Comparisons {
 public:
  Comparisons(Env& env, Gossip& gossip, const Trees& trees)
      : env_(env), gossip_(gossip), trees_(trees) {}

  // Replaces the comparison that may be running. The caller has a deadline of its own.
  void start();
  ComparisonResult comparison_result(const NodeId& node) const;

  // Returns this node's answer.
  TreeSum sum_up(const TreeQuery& query) const;
  void tick();
  std::uint64_t next_tick_ms() const { return is_done(own_) ? kNever : 0; }

 private:
  // The sum of one node, as far as it has come.
  struct Tally {
    std::size_t folder = 0;  // in folders_
    std::string after{};
    Hash128 sum{};
    bool is_steady = true;  // all its answers had our version vector
    bool lacks_files = false;
    Request request{};
  };

  bool is_done(const Tally& tally) const { return tally.folder >= folders_.size(); }
  TreeQuery next_query(const Tally& tally) const {
    return {0, folders_[tally.folder], tally.after};
  }
  void add(Tally& tally, const TreeSum& page) const;
  void ask(const NodeId& node, Tally& tally);

  Env& env_;
  Gossip& gossip_;
  const Trees& trees_;
  std::vector<FolderId> folders_;
  Hash128 vector_hash_;  // at the start
  Tally own_;
  std::map<NodeId, Tally> peers_;
};

}  // namespace syncline::core
