// Finds the work of a PathTable that makes no progress, so that `status` can report it.
#include "node/replica/base/entries.h"
#include "node/replica/base/path_table.h"

namespace syncline::core {

constexpr std::size_t kMaxStalledJobsListed = 8;
constexpr std::uint64_t kSlowDiskBytesPerMs = 10'000;

// All jobs get the time that a slow disk needs for the largest of their files, because the small
// ones may be waiting for its worker.
std::vector<LongWait> PathTable::stalled_jobs(std::uint64_t before_ms) const {
  std::vector<LongWait> jobs;
  std::uint64_t largest_bytes = 0;
  for (const auto& [path, claim] : claims_) {
    // A removal waits for no job, and takes minutes if the directory has millions of files.
    if (claim.owner != path || claim.since_ms > before_ms || claim.is_removing) continue;
    jobs.push_back({path, claim.since_ms});
    const PathEntry* entry = env_.index.peek(folder_, path);
    largest_bytes = std::max({largest_bytes, entry ? disk_state(*entry).content.size : 0,
                              claim.read ? claim.read->request.file_bytes.value_or(0) : 0});
  }
  std::erase_if(jobs, [&](const LongWait& job) {
    return job.since_ms + largest_bytes / kSlowDiskBytesPerMs > before_ms;
  });
  std::ranges::stable_sort(jobs, {}, &LongWait::since_ms);  // the oldest are the likely cause
  jobs.resize(std::min(jobs.size(), kMaxStalledJobsListed));
  return jobs;
}

// The reads of a large scan or of a `chmod -R` may wait for many minutes on a healthy server. So a
// queue counts as stalled only if none of its reads is running, and none has ended lately.
std::vector<LongWait> PathTable::stalls(std::uint64_t before_ms) const {
  std::vector<LongWait> found = stalled_jobs(before_ms);
  for (const Priority priority : kPriorities) {
    const auto first = queue_.lower_bound({priority});
    if (first == queue_.end() || first->first.priority != priority) continue;
    const ReadRequest& request = first->second->request;
    const bool is_running = load_.contains(priority) && load_.at(priority) > 0;
    if (is_running || blocker_of(request.path, usable_old_name(request))) continue;
    const std::uint64_t since_ms = std::max(
        first->second->due_ms, read_ended_ms_.contains(priority) ? read_ended_ms_.at(priority) : 0);
    if (since_ms <= before_ms) found.push_back({request.path, since_ms});
  }
  return found;
}

}  // namespace syncline::core
