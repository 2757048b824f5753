#pragma once
#include <chrono>

namespace syncline::core {

// How long a disposable folder (one for session files) keeps the tombstone of a deleted file.
inline constexpr std::chrono::minutes kDisposeAfter{60};

}  // namespace syncline::core
