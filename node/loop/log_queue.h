#pragma once
#include <spdlog/sinks/sink.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

namespace syncline {

// Passes log lines to another sink on a thread of its own, so that a blocked reader of the log
// blocks nobody else. Beyond the limit it drops lines, and says how many where they are missing.
// Thread-safe.
class LogQueue final : public spdlog::sinks::sink {
 public:
  struct Limits {
    std::size_t bytes = 4 << 20;
    std::chrono::milliseconds stall{2000};  // a write that takes so long counts as blocked
    std::chrono::milliseconds drain{5000};  // for a reader that works, but slowly
  };

  LogQueue(spdlog::sink_ptr target, Limits limits);
  ~LogQueue() override;  // writes all lines, however long that takes

  // Never waits for the target. Keeps the first critical line even beyond the limit.
  void log(const spdlog::details::log_msg& message) override;
  // Runs `write` on the queue's thread, after the lines so far. For the last words of a process.
  void append(std::function<void()> write);
  // Waits until all is written. Returns false if the reader is blocked, or too slow.
  bool drain();

  void flush() override {}  // the thread flushes after each line
  void set_pattern(const std::string& pattern) override { target_->set_pattern(pattern); }
  void set_formatter(std::unique_ptr<spdlog::formatter> formatter) override {
    target_->set_formatter(std::move(formatter));
  }

 private:
  using Clock = std::chrono::steady_clock;
  struct Entry {
    std::function<void()> write;
    std::size_t bytes = 0;
  };
  // These three need the mutex.
  void push(Entry entry);
  void push_line(spdlog::log_clock::time_point time, spdlog::level::level_enum level,
                 std::string text);
  void push_count_of_dropped();
  void write_entries();

  const spdlog::sink_ptr target_;
  const Limits limits_;
  std::mutex mutex_;
  std::condition_variable has_work_, has_written_;
  std::deque<Entry> entries_;  // the first one stays while it is being written
  std::size_t bytes_ = 0;
  std::uint64_t dropped_ = 0;     // since the last line in the queue
  Clock::time_point progress_{};  // when the first entry became the first
  bool has_critical_ = false, is_closing_ = false;
  std::thread writer_;
};

}  // namespace syncline
