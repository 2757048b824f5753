#pragma once
#include <atomic>
#include <functional>

#include "node/daemon/folders/folders.h"

namespace syncline {

// Finds out what this server may still have of the contents that a purge covers. It asks the
// replica, and then looks in the places that the index does not follow: some of the store, and
// ignored files. Changes nothing. Loop thread.
class PurgeInspector {
 public:
  using Done = std::function<void(Remainder)>;

  PurgeInspector(WorkScheduler& scheduler, ReplicaDriver& driver, const Folders& folders)
      : scheduler_(scheduler), driver_(driver), folders_(folders) {}

  // Calls `done` exactly once, at once or when a worker has asked the disk.
  void inspect(const PurgeQuery& purge, Done done);

 private:
  void inspect_path(const PurgeQuery& purge, Done done);
  void inspect_pattern(const PurgeQuery& purge, Done done);
  bool is_ignored_as(FolderId folder, const std::string& path, Kind kind) const;
  void inspect_former_store(FolderId folder, Done done);

  WorkScheduler& scheduler_;
  ReplicaDriver& driver_;
  const Folders& folders_;
  std::size_t running_ = 0;  // tasks on workers
  // The names that the search for a pattern has seen so far; null if none is running.
  std::shared_ptr<std::atomic<std::uint64_t>> searched_;
};

}  // namespace syncline
