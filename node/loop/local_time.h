#pragma once
#include <cstdint>

namespace syncline {

// Returns the minute of the day in local time, 0 to 1439.
std::uint32_t local_minute_of_day();

// Returns the machine's uptime including sleep, or 0 if unknown.
std::uint64_t machine_up_ms();

}  // namespace syncline
