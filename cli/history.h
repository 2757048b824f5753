#pragma once
#include "cli/options.h"

namespace syncline {

// Carry out the command and print its result. They may ask for a confirmation on standard input,
// and fail with Error::refused without one. A rewind fails if any path cannot be restored.
Status run_rewind(const Command& command, const RunRewind& rewind);
Status run_purge(const Command& command, const RunPurge& purge);

// Without a folder and a pattern, lists all folders.
Status show_deleted(const Command& command, const ShowDeleted& show);

}  // namespace syncline
