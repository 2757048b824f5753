#pragma once
#include "protocol/error.h"
#include "protocol/ignore.h"

namespace syncline {

// Fails with Error::refused if files of the `added` caches are `ignored`, so that a flush would
// stay on one server. `caches` is the text of all rules after the addition. The message has the
// command for the folder of that name. Thread-safe.
Status check_caches_are_replicated(std::span<const IgnoreRule> added, std::string_view caches,
                                   const IgnoreRules& ignored, const std::string& folder);

}  // namespace syncline
