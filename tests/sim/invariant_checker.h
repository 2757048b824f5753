#pragma once
#include <stdexcept>
#include <string>

#include "node/folder/change_detector.h"
#include "node/membership/members.h"
#include "node/replica/replica.h"
#include "tests/sim/world.h"

namespace syncline::sim {

// Ends a run in which a node has broken an invariant. The node must not go on, because it could
// crash the simulator, and with it a soak or the shrinking of the schedule.
struct RunAborted : std::runtime_error {
  RunAborted(const std::string& why, Outcome so_far)
      : std::runtime_error(why), outcome(std::move(so_far)) {}
  Outcome outcome;
};

// Runs the check_invariants() methods of one node. A broken invariant of the class C is a violation
// of the checker "invariants of C", and throws RunAborted.
class InvariantChecker {
 public:
  // Both arguments must outlive the checker.
  InvariantChecker(World& world, const std::string& node_name) : world_(world), name_(node_name) {}

  void after_step(const Replica& replica);
  void after_step(const Members& members);
  void after_step(const ChangeDetector& detector);

 private:
  void judge(const InvariantReport& report);

  World& world_;
  const std::string& name_;
  std::size_t steps_to_skip_ = 0;
};

}  // namespace syncline::sim
