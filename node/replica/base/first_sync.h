#pragma once
#include "node/replica/base/env.h"

namespace syncline::core {

// Names for Env::load().
inline constexpr std::string_view kJoinedByKey = "joined by key", kWasReadyKey = "been ready";

// True until a node that has joined with a key is fully synced. ReplicaOptions::joins_by_key tells
// that only in the run of its first contact.
bool is_joining_by_key(const Env& env);

}  // namespace syncline::core
