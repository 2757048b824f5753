#include "cli/progress.h"

#include <fmt/format.h>

#include <cstdio>
#include <utility>

#include "cli/system.h"
#include "cli/table.h"

namespace syncline {
namespace {

constexpr std::chrono::seconds kProgressDelay{1};
constexpr std::chrono::milliseconds kProgressRedraw{200};

// A line that wraps cannot be redrawn. No character takes more columns than it has bytes.
std::string cut_to_columns(std::string line, std::size_t columns) {
  if (line.size() <= columns) return line;
  while (columns > 0 && (line[columns] & 0xc0) == 0x80) --columns;
  line.resize(columns);
  return line;
}

}  // namespace

ProgressDisplay::ProgressDisplay(const Context& context, std::string activity)
    : activity_(std::move(activity)), hidden_until_(started_ + kProgressDelay) {
  if (!context.json && error_terminal_columns() > 0)
    thread_ = std::thread([this] { redraw_until_ended(); });
}

ProgressDisplay::~ProgressDisplay() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    has_ended_ = true;
  }
  ended_.notify_one();
  thread_.join();
  erase();
}

void ProgressDisplay::begin(std::string activity) {
  const std::lock_guard lock(mutex_);
  if (activity == activity_) return;
  activity_ = std::move(activity);
  done_ = 0;
  total_ = 0;
}

void ProgressDisplay::count(std::uint64_t done, std::uint64_t total) {
  const std::lock_guard lock(mutex_);
  done_ = done;
  total_ = total;
}

void ProgressDisplay::erase() {
  const std::lock_guard lock(mutex_);
  hidden_until_ = Clock::now() + kProgressDelay;
  if (drawn_columns_ > 0) draw("");
}

void ProgressDisplay::redraw_until_ended() {
  std::unique_lock lock(mutex_);
  while (!ended_.wait_for(lock, kProgressRedraw, [this] { return has_ended_; })) {
    const auto now = Clock::now();
    const std::size_t columns = error_terminal_columns();
    if (now < hidden_until_ || columns == 0) continue;
    const auto seconds = std::chrono::floor<std::chrono::seconds>(now - started_).count();
    draw(cut_to_columns(
        progress_line(activity_, done_, total_, static_cast<std::uint64_t>(seconds)), columns - 1));
  }
}

// Spaces erase the previous line, because not every console knows escape sequences.
void ProgressDisplay::draw(const std::string& line) {
  const std::size_t previous = std::exchange(drawn_columns_, line.size());
  const std::string padding(previous > line.size() ? previous - line.size() : 0, ' ');
  std::fputs(("\r" + line + padding + "\r").c_str(), stderr);
  std::fflush(stderr);
}

std::string progress_line(const std::string& activity, std::uint64_t done, std::uint64_t total,
                          std::uint64_t seconds) {
  std::string line = printable(activity);
  if (done > 0 || total > 0) line += ": " + human_count(done);
  if (total > 0 && done <= total)
    line += fmt::format(" of {} {}", human_count(total), progress_bar(done, total));
  return fmt::format("{} ({})", line, human_duration(seconds));
}

std::string progress_bar(std::uint64_t done, std::uint64_t total) {
  const std::uint64_t percent = done >= total ? 100 : done * 100 / total;
  return fmt::format("[{:.<20}] {:>3} %", std::string(percent / 5, '#'), percent);
}

}  // namespace syncline
