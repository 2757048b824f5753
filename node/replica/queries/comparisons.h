#pragma once
#include <map>

#include "node/replica/api/views.h"
#include "node/replica/peers/gossip.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// Compares the current versions of this node's folders with those of the connected members, for
// `syncline verify`. Comparing version vectors is not enough, because a machine that was reverted
// to a snapshot can give two different versions the same ID (see Forks).
//
// The peer sends a checksum for one page of paths at a time, and this node compares it with that of
// the same range in its own index. Versions written after the start are left out, and a page
// that differs is asked for again, because a change may have been in flight. So the nodes need
// never be at rest, and a busy farm can pass.
class Comparisons {
 public:
  Comparisons(Env& env, const Ledger& ledger, Gossip& gossip, const Trees& trees)
      : env_(env), ledger_(ledger), gossip_(gossip), trees_(trees) {}

  // Starts a comparison, and abandons the one that may be running. There is no overall timeout, so
  // the caller needs its own.
  void start();
  ComparisonResult comparison_result(const NodeId& node) const;

  // Returns the checksum of the requested page of this node's versions.
  TreeSum sum_up(const TreeQuery& query) const;
  void tick();
  std::uint64_t next_tick_ms() const;

 private:
  // The progress of the comparison with one peer.
  struct Comparison {
    ComparisonResult result = ComparisonResult::comparing;
    std::size_t folder = 0;  // the index in `folders_` of the folder that is being compared
    std::string after{};     // the next page begins after this path
    std::uint64_t again_ms = kNever;    // when to ask again for a page that has differed
    std::uint64_t give_up_ms = kNever;  // when to stop doing that
    Request request{};
  };

  void ask(const NodeId& node, Comparison& comparison);
  void compare(const NodeId& node, Comparison& comparison, const TreeSum& page);
  bool matches(FolderId folder, std::string after, const TreeSum& page) const;

  Env& env_;
  const Ledger& ledger_;
  Gossip& gossip_;
  const Trees& trees_;
  std::vector<FolderId> folders_;
  Hlc until_;  // when the comparison started
  std::map<NodeId, Comparison> peers_;
};

}  // namespace syncline::core
