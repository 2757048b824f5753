#pragma once
#include <memory>
#include <vector>

#include "tests/sim/node.h"

namespace syncline::sim {

// Checks that transfers are work-conserving: no node is idle while it lacks bytes that a linked
// peer has. It holds only without faults, because a failure may wait for a timer.
class IdlenessChecker {
 public:
  IdlenessChecker(World& world, Network& network, const DebtRegister& debts,
                  const std::vector<std::unique_ptr<Node>>& nodes)
      : world_(world),
        network_(network),
        debts_(debts),
        nodes_(nodes),
        idle_us_(world.schedule.nodes) {}

  // Checks all nodes now, and again every few milliseconds for the rest of the simulation.
  void watch();

 private:
  bool is_idle(const Node& node) const;
  std::string find_obtainable(const Node& node) const;

  World& world_;
  Network& network_;
  const DebtRegister& debts_;
  const std::vector<std::unique_ptr<Node>>& nodes_;
  std::vector<std::uint64_t> idle_us_;  // by node: how long it has been idle without a reason
};

}  // namespace syncline::sim
