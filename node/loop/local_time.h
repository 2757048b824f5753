#pragma once
#include <cstdint>

namespace syncline {

// Returns the minute of the day in local time, 0 to 1439.
std::uint32_t local_minute_of_day();

}  // namespace syncline
