#pragma once
#include <string_view>

namespace syncline {

// In a line of the node's log, this precedes what the hook's program has printed. That text may
// contain secrets, so `syncline doctor --report` removes the rest of the line.
inline constexpr std::string_view kHookOutputField = " hook_stderr=";

}  // namespace syncline
