#pragma once
#include <uv.h>

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "node/loop/clock.h"

namespace syncline {

// A thin wrapper of libuv's event loop. Its thread owns the replica, index writes and the links.
class Loop {
 public:
  Loop();
  ~Loop();
  Loop(const Loop&) = delete;

  // Runs `fn` on the loop's thread, soon. These two are the only thread-safe methods.
  void post(std::function<void()> fn);
  // Runs `fn` in the next turn, however much post() has queued. It is for the requests of the HTTP
  // port, such as health checks and barriers. The caller must limit how many are open.
  void post_urgent(std::function<void()> fn);

  // Calls `fn` whenever `fd` is readable, until the loop ends. On Windows `fd` must be a socket.
  void watch(int fd, std::function<void()> fn);
  void unwatch(int fd);                // call before closing `fd`
  void set_watching(int fd, bool on);  // pauses or resumes a watch
  // Calls `fn` each time before the loop waits for something to happen.
  void before_wait(std::function<void()> fn);
  // A one-shot timer that lives as long as the loop. set() replaces the previous time;
  // time_point::max() cancels it.
  class Alarm {
   public:
    void set(std::chrono::steady_clock::time_point when);

   private:
    friend class Loop;
    uv_timer_t handle_{};
    std::function<void()> fn_;
  };
  Alarm& alarm(std::function<void()> fn);
  // `terminate` is SIGTERM, or Windows stops the service. `interrupt` is SIGINT.
  enum class StopSignal : std::uint8_t { terminate, interrupt };
  void on_stop_signal(std::function<void(StopSignal)> fn);

  void run();  // until stop()
  void stop();
  uv_loop_t* uv() { return &loop_; }

 private:
  template <class Handle>
  struct Holder {
    Handle handle{};
    std::function<void()> fn;
    int fd = -1;  // of a poll
  };
  void run_posted();
  std::vector<std::unique_ptr<Holder<uv_poll_t>>>::iterator poll_of(int fd);

  uv_loop_t loop_{};
  uv_async_t wake_{};
  std::mutex mutex_;
  std::vector<std::function<void()>> posted_, urgent_;
  std::vector<std::unique_ptr<Holder<uv_poll_t>>> polls_;
  std::vector<std::unique_ptr<Holder<uv_prepare_t>>> prepares_;
  std::vector<std::unique_ptr<Holder<uv_signal_t>>> signals_;
  std::vector<std::unique_ptr<Alarm>> alarms_;
};

}  // namespace syncline
