#pragma once
#include <array>
#include <cstdint>

namespace syncline {

// How urgent the work for a change is, the most urgent first. The rule: a new upload never waits
// behind bulk work.
enum class Priority : std::uint8_t {
  awaited,     // a visitor waits for it, or is about to ask for it
  ordinary,    // costs little, or is the first of its kind
  bulk,        // large, or one of a burst
  background,  // brings no new bytes: attributes, and what a scan has found
};

inline constexpr std::array kPriorities{Priority::awaited, Priority::ordinary, Priority::bulk,
                                        Priority::background};

}  // namespace syncline
