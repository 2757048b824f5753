#pragma once
#include <cstddef>
#include <cstdint>

namespace syncline {

// The independent queues of a link. They let a small upload overtake a bulk transfer.
enum class Lane : std::uint8_t { control = 0, small = 1, bulk = 2 };
inline constexpr std::size_t kLanes = 3;

}  // namespace syncline
