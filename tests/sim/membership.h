#pragma once
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "tests/sim/network.h"
#include "tests/sim/node.h"

namespace syncline::sim {

// Plays the administrator and the transport in joins and departures, and checks the outcome. Node 0
// and at least one other node always stay.
class Membership {
 public:
  Membership(World& world, Network& network, std::vector<std::unique_ptr<Node>>& nodes)
      : world_(world), network_(network), nodes_(nodes) {}

  // Starts node 0, which admits all other nodes. Each knows only those that came before it.
  void found_cluster();
  static bool does(Verb verb) { return verb == Verb::leave || verb == Verb::evict; }
  void perform(const Step& step);
  bool may_link(std::size_t a, std::size_t b) const;
  // Returns whether all requested departures are complete.
  bool is_settled() const;
  // Checks at the end that all members have the same roster, and that departed nodes are out of
  // service and have received no later writes.
  void check() const;

 private:
  Status join(Node& inviter, Node& newcomer);
  void check_rosters() const;
  void watch();
  void go_on_leaving(Node& node);
  void hang_up(Node& node);
  void declare_gone(Node& node, bool evicted);

  World& world_;
  Network& network_;
  std::vector<std::unique_ptr<Node>>& nodes_;
  std::set<std::size_t> evictors_;  // They stay, so that their evictions spread.
  struct Going {
    Verb how;
    std::size_t by;
  };
  std::map<std::size_t, Going> going_;            // Requested departures, by node.
  std::map<std::size_t, std::uint64_t> gone_us_;  // When each departure was complete.
};

}  // namespace syncline::sim
