#pragma once
#include <chrono>

namespace syncline {

using Clock = std::chrono::steady_clock;

}  // namespace syncline
