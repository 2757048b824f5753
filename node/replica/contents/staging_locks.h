#pragma once
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "node/replica/base/tasks.h"
#include "protocol/ids.h"

namespace syncline::core {

// A lock for each content hash. Contents are prepared in a staging file that is named after their
// hash, so the jobs that write different paths with the same contents must take turns. The later
// ones can then copy the file that the first has created, instead of downloading it again.
class StagingLocks {
 public:
  bool is_locked(const Hash128& content) const { return queues_.contains(content); }
  bool holds(const std::string& path, const Hash128& content) const {
    const auto queue = queues_.find(content);
    return queue != queues_.end() && queue->second.front() == path;
  }
  // Returns false, and queues `path`, if another path holds the lock.
  bool acquire(const std::string& path, const Hash128& content) {
    auto& queue = queues_[content];
    if (queue.empty() || queue.front() != path) queue.push_back(path);
    return queue.front() == path;
  }
  // Passes a held lock to the next path in the queue, and returns that path.
  std::optional<std::string> release(const Hash128& content) {
    auto& queue = queues_.at(content);
    queue.pop_front();
    if (!queue.empty()) return queue.front();
    queues_.erase(content);
    return std::nullopt;
  }

  void check_invariants(InvariantReport& report, const Tasks& tasks) const;

 private:
  // The first path of a queue holds the lock. No queue is empty.
  std::map<Hash128, std::deque<std::string>> queues_;
};

}  // namespace syncline::core
