#pragma once
#include <string>

#include "cli/status/doctor/diagnostic.h"

namespace syncline {

// Returns the text of `syncline doctor --report`: versions, the diagnostics, and what the node of
// this home says of itself. Reads no file of the home or of a folder. Blocks.
std::string bug_report(const std::string& home, const Diagnostics& diagnostics);

}  // namespace syncline
