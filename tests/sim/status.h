#pragma once
#include <memory>
#include <vector>

#include "tests/sim/node.h"

namespace syncline::sim {

// Checks `status` against the real state, at any time: no peer is reported to have more than it
// has, and no transfer is reported beyond its end.
void check_status(World& world, const std::vector<std::unique_ptr<Node>>& nodes);
// Checks `status` after convergence: no lag, no transfers and no problems.
void check_quiet_status(World& world, const std::vector<std::unique_ptr<Node>>& nodes);

}  // namespace syncline::sim
