#pragma once
#include <functional>

#include "protocol/barrier.h"

namespace syncline {

using BarrierAnswer = std::function<void(BarrierResult)>;

// The barriers that HTTP has ended by itself, because the node's loop was silent or too many
// waited.
struct UnansweredBarriers {
  std::uint64_t stale = 0;
  std::uint64_t refused = 0;
};

// Answers GET /v1/barrier.
class BarrierSource {
 public:
  virtual ~BarrierSource() = default;
  // Runs on the loop thread, and calls `answer` there exactly once, unless the node stops first.
  virtual void enter(const Visit& visit, BarrierAnswer answer) = 0;
};

}  // namespace syncline
