#pragma once
#include <functional>

#include "tests/sim/node.h"

namespace syncline::sim {

// Uploads a file under a temporary name, renames, edits and deletes it, and purges it at once while
// a node is killed. Checks that "erased" is true of every disk, and that the purge says so in the
// end. `converge` runs until the nodes agree, and returns false if they do not.
void check_purge(World& world, const std::vector<Node*>& members,
                 const std::function<bool()>& converge);

}  // namespace syncline::sim
