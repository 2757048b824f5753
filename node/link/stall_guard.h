#pragma once
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

namespace syncline {

// A thread that sends heartbeats while the transport's own thread is stalled, for example by a slow
// disk. Without heartbeats, peers could not tell a busy node from a dead machine.
class StallGuard {
 public:
  static constexpr std::chrono::milliseconds kInterval{150};
  // Three seconds. After a longer stall /healthz fails too, and peers should give up.
  static constexpr unsigned kMaxHeartbeats = 20;

  // Calls `heartbeat` on the guard's thread, with `mutex` held, after each interval without a
  // progress(). `heartbeat` returns false if the owner was only idle. `mutex` outlives the guard.
  StallGuard(std::recursive_mutex& mutex, std::function<bool()> heartbeat);
  // Joins the thread. The caller must not hold the mutex.
  ~StallGuard();

  // Records that the owner's thread runs. The caller holds the mutex.
  void progress() {
    progressed_ = true;
    sent_ = 0;
  }
  // Stops the heartbeats until the next progress(). The caller holds the mutex.
  void suspend() { sent_ = kMaxHeartbeats; }

 private:
  void run();

  std::recursive_mutex& mutex_;
  const std::function<bool()> heartbeat_;
  std::condition_variable_any wake_;
  bool progressed_ = false, stopping_ = false;
  unsigned sent_ = 0;
  std::thread thread_;
};

}  // namespace syncline
