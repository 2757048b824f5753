#pragma once
#include <deque>
#include <functional>
#include <vector>

#include "node/replica/replica.h"
#include "storage/index/index.h"

namespace syncline {

// Has the replica take events off the front, as many as one commit of the index should hold.
// Returns what it wants done once that is made.
std::vector<Effect> step_batch(Replica& replica, const Index& index, std::deque<Event>& events,
                               const std::function<Now()>& now);

}  // namespace syncline
