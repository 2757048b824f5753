#pragma once
#include "tests/sim/node.h"

// The checkers of the product's history. Call them when the cluster has converged.
namespace syncline::sim {

// Checks that each file which an apply took out of a tree is in that node's history, byte for byte.
void check_kept_versions(World& world, const std::vector<Node*>& members);

// Damages the tree, and rewinds it while nodes are killed. Checks that every node then shows the
// tree of before, and does so already when a rewind is said to be done.
// `converge` runs the cluster until it is quiet, and returns false on a timeout.
void check_rewind(World& world, const std::vector<Node*>& members,
                  const std::function<bool()>& converge);

// Does the same for a reject, and for a rewind while the servers with the old contents are paused.
void check_verdicts(World& world, const std::vector<Node*>& members,
                    const std::function<bool()>& converge);

}  // namespace syncline::sim
