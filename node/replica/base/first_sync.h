#pragma once
#include "node/replica/base/env.h"
#include "protocol/rule.h"

namespace syncline::core {

// Names for Env::load().
inline constexpr std::string_view kJoinedByKey = "joined by key", kWasReadyKey = "been ready";

// True until a node that has joined with a key is fully synced. ReplicaOptions::joins_by_key tells
// that only in the run of its first contact.
inline bool is_joining_by_key(const Env& env) {
  return env.options.joins_by_key ||
         RULE(key_join_outlasts_a_restart,
              !env.load(kJoinedByKey).empty() && env.load(kWasReadyKey).empty());
}

}  // namespace syncline::core
