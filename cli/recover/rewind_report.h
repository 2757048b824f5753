#pragma once
#include <string>
#include <vector>

#include "protocol/control/control.h"

namespace syncline {

// Says what a rewind has done, or would do. Without `lists_all` it names only a few paths.
std::string render_rewind(const RewindReply& rewind, bool lists_all);

// Returns a line about the servers that have not answered, or "".
std::string without_answer(const std::vector<std::string>& absent);

}  // namespace syncline
