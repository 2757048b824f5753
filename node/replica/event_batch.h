#pragma once
#include <deque>
#include <functional>
#include <vector>

#include "node/replica/replica.h"
#include "storage/index/index.h"

namespace syncline {

// Steps the replica through as many events from the front as fit one commit of the index. Returns
// the effects, which the caller carries out after that commit.
std::vector<Effect> step_batch(Replica& replica, const Index& index, std::deque<Event>& events,
                               const std::function<Now()>& now);

}  // namespace syncline
