#pragma once
#include <map>

#include "node/replica/ledger/folder_scope.h"
#include "storage/folder/folder.h"

namespace syncline::core {

// The state of the first scan after the node has started or the folder has resumed. Differences
// that this scan finds arose at an unknown time. They must not count as new writes, or a new
// member's outdated copy would win on all servers.
class FirstScan {
 public:
  explicit FirstScan(FolderScope& folder) : folder_(folder) {}

  // True if the scan's files come from a backup or a server image, and must lose against every
  // version that the cluster has. See protocol/old_copy.h.
  bool reads_old_copy() const;
  void on_scan_finished();

  // If `seen` is a directory that not everybody may read, and that was renamed before the scan,
  // returns its earlier state, or else null. On a disk without Unix modes, this lets it keep its
  // mode. Call prepare_for() first. The result is valid until the next read.
  const DiskState* private_directory(const Observation& seen) const;
  // Returns false if private_directory() cannot answer before tick() has gone through the index.
  // No read may start meanwhile, because it could publish the deletion of the old name.
  bool prepare_for(const Observation& seen);
  bool is_preparing() const { return cursor_.has_value(); }
  void tick();

 private:
  bool may_be_renamed(const Observation& seen) const;

  FolderScope& folder_;
  std::optional<std::map<std::uint64_t, DiskState>> private_directories_;  // by inode
  std::optional<std::string> cursor_;  // while those are collected: the last path seen
};

}  // namespace syncline::core
