#pragma once
#include "cli/options.h"

namespace syncline {

// Runs the command and prints its result. Returns the exit status: 0 done, 1 refused or failed
// (with one line on standard error), 3 timed out.
int run_command(const Command& command);

}  // namespace syncline
