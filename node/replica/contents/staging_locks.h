#pragma once
#include <map>
#include <string>
#include <vector>

#include "protocol/ids.h"

namespace syncline::core {

// A content has one staging file, so the tasks that want it take turns. The later tasks copy the
// file of the first.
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
  // Frees a held lock. Returns the paths that have waited; they must try again.
  std::vector<std::string> release(const Hash128& content) {
    auto queue = std::move(queues_.extract(content).mapped());
    queue.erase(queue.begin());
    return queue;
  }

 private:
  std::map<Hash128, std::vector<std::string>> queues_;  // the holder first
};

}  // namespace syncline::core
