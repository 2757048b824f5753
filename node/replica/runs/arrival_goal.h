#pragma once
#include "node/replica/api/views.h"

namespace syncline {

// The wait on which the "done" of a restore or a rewind rests: every member that it lists in `have`
// has the latest versions at and below `path` on its disk. `declined` is as in WaitGoal.
inline WaitGoal arrival_goal(const std::string& path, std::vector<NodeId> declined) {
  return {.who = WaitGoal::Who::connected,
          .catches_up = true,
          .whole_folder = path.empty(),
          .declined = std::move(declined)};
}

}  // namespace syncline
