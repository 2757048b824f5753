#pragma once
#include <string>
#include <string_view>

#include "protocol/control/control.h"
#include "protocol/error.h"

namespace syncline {

struct Diff {
  bool same = false;   // the bytes are equal
  bool text = false;   // both sides are text and `output` is a unified diff; else it is a summary
  std::string output;  // safe for a terminal; ends with a newline
};

// Compares the live file (---) with the loser (+++), reading the two files that the node named.
// Error::not_found: the bytes are not on this node. Error::io: a file cannot be read.
// Error::full: as for unified_diff().
Result<Diff> diff_conflict(const ConflictShowReply& conflict);
std::string diff_json(const ConflictShowReply& conflict, const Diff& diff);

// Returns a unified diff with three lines of context, or "" for equal texts. Error::full: a text
// has more than a million lines, or the search for the differences would take over about a second.
Result<std::string> unified_diff(std::string_view old_text, std::string_view new_text,
                                 std::string_view old_name, std::string_view new_name);

}  // namespace syncline
