#pragma once
#include "node/daemon/folders.h"
#include "node/replica/api/path_key.h"

namespace syncline {

// A disk reports a failed sync only once, and the page cache then hides the loss. The affected
// files therefore do not count as durable until they have been read back from the disk.
class SyncRecovery {
 public:
  SyncRecovery(WorkScheduler& scheduler, ReplicaDriver& driver, const Folders& folders)
      : scheduler_(scheduler), driver_(driver), folders_(folders) {}

  void sync_failed(const Error& error, const std::vector<Bytes>& keys);  // keys of the index
  void reread();                                           // call after each successful sync
  const std::string& problem() const { return problem_; }  // empty if there is none

 private:
  WorkScheduler& scheduler_;
  ReplicaDriver& driver_;
  const Folders& folders_;
  std::set<PathKey> unsynced_;
  std::size_t reading_ = 0;
  std::string problem_;
};

}  // namespace syncline
