#pragma once
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>

#include "cli/command.h"

namespace syncline {

// Shows on standard error what a slow command is doing, in one line that is redrawn:
//
//   checking files: 1,200 of 4,800 [#####...............]  25 % (3s)
//
// It shows nothing with --json, or unless standard error is a terminal. The line first appears
// after a second, so that a quick command leaves no trace. A thread of its own draws it, so its
// clock also runs while the command is blocked in a request. The destructor erases the line: end
// its scope, or call erase(), before printing anything else.
class ProgressDisplay {
 public:
  // `activity` is a few words in lower case, such as "checking files".
  ProgressDisplay(const Context& context, std::string activity);
  ~ProgressDisplay();
  ProgressDisplay(const ProgressDisplay&) = delete;
  ProgressDisplay& operator=(const ProgressDisplay&) = delete;

  // Starts another step of the work, which has no count yet, unless that is the present one.
  void begin(std::string activity);
  // `total` is 0 if it is unknown. The line then has no bar.
  void count(std::uint64_t done, std::uint64_t total = 0);
  // Erases the line, which returns after a second. Enough for printing, but not for a question.
  void erase();

 private:
  using Clock = std::chrono::steady_clock;

  void redraw_until_ended();
  void draw(const std::string& line);

  const Clock::time_point started_ = Clock::now();
  std::mutex mutex_;  // guards all that follows
  std::condition_variable ended_;
  bool has_ended_ = false;
  std::string activity_;
  std::uint64_t done_ = 0, total_ = 0;
  Clock::time_point hidden_until_;
  std::size_t drawn_columns_ = 0;
  std::thread thread_;
};

// Returns the line that ProgressDisplay draws.
std::string progress_line(const std::string& activity, std::uint64_t done, std::uint64_t total,
                          std::uint64_t seconds);
// Returns "[#####...............]  25 %".
std::string progress_bar(std::uint64_t done, std::uint64_t total);

}  // namespace syncline
