#include "node/loop/log_queue.h"

#include <fmt/format.h>

#include <utility>

namespace syncline {

constexpr std::size_t kLogEntryBytes = 160;  // what a queued line takes besides its text

LogQueue::LogQueue(spdlog::sink_ptr target, Limits limits)
    : target_(std::move(target)), limits_(limits), writer_([this] { write_entries(); }) {}

LogQueue::~LogQueue() {
  {
    const std::lock_guard lock(mutex_);
    is_closing_ = true;
  }
  has_work_.notify_one();
  writer_.join();
}

// Once it drops, it goes on until the queue is empty. So a slow reader gets few large gaps.
void LogQueue::log(const spdlog::details::log_msg& message) {
  const std::lock_guard lock(mutex_);
  const bool is_last_word =
      message.level == spdlog::level::critical && !std::exchange(has_critical_, true);
  if (!is_last_word && (dropped_ > 0 || bytes_ >= limits_.bytes)) {
    ++dropped_;
    return;
  }
  push_count_of_dropped();
  push_line(message.time, message.level, {message.payload.data(), message.payload.size()});
}

void LogQueue::append(std::function<void()> write) {
  const std::lock_guard lock(mutex_);
  push_count_of_dropped();
  push({std::move(write)});
}

void LogQueue::push(Entry entry) {
  if (entries_.empty()) progress_ = Clock::now();
  bytes_ += entry.bytes;
  entries_.push_back(std::move(entry));
  has_work_.notify_one();
}

void LogQueue::push_line(spdlog::log_clock::time_point time, spdlog::level::level_enum level,
                         std::string text) {
  const std::size_t bytes = text.size() + kLogEntryBytes;
  push({[this, time, level, text = std::move(text)] {
          target_->log({time, {}, "", level, text});
          target_->flush();
        },
        bytes});
}

void LogQueue::push_count_of_dropped() {
  const std::uint64_t lines = std::exchange(dropped_, 0);
  if (lines == 0) return;
  push_line(spdlog::log_clock::now(), spdlog::level::warn,
            fmt::format("dropped {} log line{}, because the reader of the log did not keep up",
                        lines, lines == 1 ? "" : "s"));
}

void LogQueue::write_entries() {
  std::unique_lock lock(mutex_);
  for (;;) {
    has_work_.wait(lock, [this] { return !entries_.empty() || is_closing_; });
    if (entries_.empty()) return;
    const std::function<void()> write = std::move(entries_.front().write);
    lock.unlock();
    write();
    lock.lock();
    bytes_ -= entries_.front().bytes;
    entries_.pop_front();
    progress_ = Clock::now();
    if (entries_.empty()) push_count_of_dropped();
    if (entries_.empty()) has_written_.notify_all();
  }
}

bool LogQueue::drain() {
  std::unique_lock lock(mutex_);
  const Clock::time_point latest = Clock::now() + limits_.drain;
  while (!entries_.empty()) {
    const Clock::time_point until = std::min(latest, progress_ + limits_.stall);
    if (Clock::now() >= until) return false;
    has_written_.wait_until(lock, until);
  }
  return true;
}

}  // namespace syncline
