#pragma once
#include "cli/ask.h"
#include "cli/command.h"

// How the `conflicts` commands pass their arguments to the node, which finds the conflicts.
namespace syncline {

// Reads IDs, paths and patterns as they were typed. `folder` is the name from --folder, or "".
// Error::invalid: they do not fit one request. Fails also if the node does not answer.
// Leave the request's `id` empty: an older node then refuses it, and cannot ignore `dry_run`.
Result<ConflictChoice> read_conflict_names(const Context& context, const std::string& folder,
                                           const std::vector<std::string>& words);

}  // namespace syncline
