#pragma once
#include <functional>

#include "protocol/barrier.h"

namespace syncline {

using BarrierAnswer = std::function<void(BarrierResult)>;

// Answers GET /v1/barrier.
class BarrierSource {
 public:
  virtual ~BarrierSource() = default;
  // Runs on the loop thread, and calls `answer` there exactly once, unless the node stops first.
  virtual void enter(const Visit& visit, BarrierAnswer answer) = 0;
};

}  // namespace syncline
