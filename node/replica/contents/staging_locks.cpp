#include "node/replica/contents/staging_locks.h"

namespace syncline::core {

// A path without a task would never release the lock, and the paths behind it would wait for ever.
void StagingLocks::check_invariants(InvariantReport& report, const Tasks& tasks) const {
  const InvariantCheck expect(report, "StagingLocks");
  for (const auto& [content, queue] : queues_) {
    expect(!queue.empty(), "no queue is empty");
    for (const std::string& path : queue) {
      const auto task = tasks.find(path);
      expect(task != tasks.end() && task->second.target.content.hash == content,
             "a path holds or awaits a lock only while it has a task for that content", path);
    }
  }
}

}  // namespace syncline::core
