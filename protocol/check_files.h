#pragma once
#include <string_view>

namespace syncline {

// The start of the name of each test file that `syncline lb check` writes into a folder.
inline constexpr std::string_view kCheckFilePrefix = "syncline-check-";

}  // namespace syncline
