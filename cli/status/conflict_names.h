#pragma once
#include "cli/ask.h"
#include "cli/command.h"

// How the `conflicts` commands pass their arguments to the node, which finds the conflicts.
namespace syncline {

// Reads IDs, paths and patterns as they were typed. `folder` is the name from --folder, or "".
// Error::invalid: they do not fit one request. Fails also if the node does not answer.
Result<ConflictChoice> read_conflict_names(const Context& context, const std::string& folder,
                                           const std::vector<std::string>& words);

}  // namespace syncline
