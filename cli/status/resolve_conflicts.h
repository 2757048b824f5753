#pragma once
#include "cli/command.h"
#include "protocol/control/conflicts.h"

// `conflicts restore` and `drop`. They show the node's plan and its verdict, and return the exit
// status.
namespace syncline {

// `as` is the argument of --as, or "".
int restore_loser(const Context& context, const ConflictChoice& choice, std::string as, bool yes);
// Asks for a confirmation if the plan says so, unless `yes` is set.
int drop_conflicts(const Context& context, const ConflictChoice& choice, bool yes);

}  // namespace syncline
