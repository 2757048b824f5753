#pragma once
#include <string>

#include "protocol/control/conflicts.h"

// The output of `syncline conflicts diff`.
namespace syncline {

// Returns a unified diff from the live file (---) to the loser (+++), or else a summary of both.
// It is safe for a terminal, and ends with a newline.
std::string render_diff(const DiffReply& reply);
std::string diff_json(const DiffReply& reply);

}  // namespace syncline
