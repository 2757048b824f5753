#include "node/replica/base/first_sync.h"

#include "protocol/rule.h"

namespace syncline::core {

bool is_joining_by_key(const Env& env) {
  return env.options.joins_by_key ||
         RULE(key_join_outlasts_a_restart,
              !env.load(kJoinedByKey).empty() && env.load(kWasReadyKey).empty());
}

}  // namespace syncline::core
