#include "node/link/stall_guard.h"

#include <utility>

namespace syncline {

StallGuard::StallGuard(std::recursive_mutex& mutex, std::function<bool()> heartbeat)
    : mutex_(mutex), heartbeat_(std::move(heartbeat)), thread_([this] { run(); }) {}

StallGuard::~StallGuard() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void StallGuard::run() {
  std::unique_lock lock(mutex_);
  while (!wake_.wait_for(lock, kInterval, [this] { return stopping_; })) {
    if (!std::exchange(progressed_, false) && sent_ < kMaxHeartbeats && heartbeat_()) ++sent_;
  }
}

}  // namespace syncline
