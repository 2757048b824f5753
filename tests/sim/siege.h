#pragma once
#include "tests/sim/node.h"

namespace syncline::sim {

// With Conditions::hostile, what has been live for so long is protected.
inline constexpr std::uint64_t kProtectAfterSeconds = 15;

// Judges a schedule in which one node's application is hostile: see make_hostile_schedule().
class Siege {
 public:
  Siege(World& world, const std::vector<std::unique_ptr<Node>>& nodes)
      : world_(world), nodes_(nodes) {}

  // Lets the uploads spread and grow old. Then remembers the tree and the time.
  void mark();
  // Checks the history's rule, and then the way back to the mark. Call it when all is healed.
  void judge();

 private:
  bool is_hostile(std::size_t node) const { return world_.conditions.hostile == node + 1; }
  void run_for(std::uint64_t us) { world_.queue.run_until(world_.queue.now_us() + us); }
  void check_rule();
  void check_alarms();
  void check_way_back();
  std::optional<HistoryView> carry_out(Node& node, const HistoryOrder& order);
  std::string find_difference();

  World& world_;
  const std::vector<std::unique_ptr<Node>>& nodes_;
  Tree marked_;
  std::uint64_t marked_ms_ = 0;
};

}  // namespace syncline::sim
