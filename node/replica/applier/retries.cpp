#include "node/replica/applier/retries.h"

#include "protocol/rule.h"

namespace syncline::core {

constexpr std::size_t kMaxRetries = 16'384;
constexpr std::uint64_t kExpediteMs = 10, kRearmMs = 100, kBusyDirectoryMs = 1'000;

void Retries::add(const std::string& path, std::uint64_t min_delay_ms) {
  if (entries_.size() >= kMaxRetries && !contains(path)) return backlog_.defer();
  Entry& entry = entries_[path];
  entry.backoff_ms = std::max(min_delay_ms, std::min(entry.backoff_ms * 2, kMaxRetryMs));
  ++entry.failures;
  entry.queued = false;
  if (const auto task = tasks_.find(path); task != tasks_.end())
    entry.since_ms = task->second.since_ms;
  timers_.set(path, folder_.now_ms() + entry.backoff_ms);
}

unsigned Retries::count_lost_download(const std::string& path) {
  const bool fits = contains(path) || entries_.size() < kMaxRetries;
  return fits ? ++entries_[path].lost_downloads : 1;
}

void Retries::erase(const std::string& path) {
  if (entries_.erase(path) > 0) timers_.erase(path);
}

void Retries::expedite(const std::string& path) {
  if (!timers_.is_running(path)) return;
  Entry& entry = entries_.at(path);
  entry = {.since_ms = entry.since_ms};
  // An attempt to remove a directory holds up all tasks below it, and fails while they remain.
  const auto any = [](const Task&) { return true; };
  const bool is_busy = RULE(directory_waits_for_its_tasks, any_task_below(tasks_, path, any));
  timers_.set(path, folder_.now_ms() + (is_busy ? kBusyDirectoryMs : kExpediteMs));
}

void Retries::expedite_all() {
  for (auto& [path, entry] : entries_) {
    entry = {.since_ms = entry.since_ms, .queued = entry.queued};
    if (timers_.is_running(path)) timers_.set(path, folder_.now_ms());
  }
}

void Retries::set_queued(const std::string& path, bool queued) {
  if (const auto entry = entries_.find(path); entry != entries_.end())
    entry->second.queued = queued;
}

void Retries::rearm(const std::string& path) {
  // The attempt has neither succeeded nor failed, for example because the folder is paused. Without
  // a new timer the path would never be tried again, because the Backlog skips listed paths.
  if (RULE(retry_timer_is_rearmed,
           is_backing_off(path) && !timers_.is_running(path) && !tasks_.contains(path)))
    timers_.set(path, folder_.now_ms() + kRearmMs);
}

std::uint64_t Retries::oldest_ms() const {
  std::uint64_t oldest = kNever;
  for (const auto& [path, entry] : entries_) {
    if (!folder_.problems.is_stuck(path)) oldest = std::min(oldest, entry.since_ms);
  }
  return oldest;
}

void Retries::check_invariants(InvariantReport& report, bool is_queue_active) const {
  const InvariantCheck expect(report, "Retries");
  // After a task has ended, its path has no timer until TaskEnded has been delivered.
  const bool may_be_rearmed = folder_.env.has_internal_events();
  std::size_t with_timer = 0;
  for (const auto& [path, entry] : entries_) {
    with_timer += timers_.contains(path);
    expect(timers_.is_running(path) || tasks_.contains(path) || (entry.queued && is_queue_active) ||
               may_be_rearmed,
           "a listed path has a running timer, a task, or a place in the TransferQueue", path);
  }
  expect(timers_.size() == with_timer, "only listed paths have timers");
  timers_.check_invariants(report);
}

}  // namespace syncline::core
