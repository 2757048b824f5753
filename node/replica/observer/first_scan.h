#pragma once
#include <map>

#include "node/replica/ledger/folder_scope.h"
#include "storage/folder/folder.h"

namespace syncline::core {

// Knows about the first scan after a start or a stop. What is read until that scan has ended is old
// news: if it counted as a new write, a new member's outdated copy would win on all servers.
class FirstScan {
 public:
  explicit FirstScan(FolderScope& folder) : folder_(folder) {}

  // True if the files that the scan finds are not changes: see protocol/old_copy.h.
  bool reads_old_copy() const;
  void on_scan_finished();

  // Returns the private directory that had this inode before the scan, under whatever name; or
  // null. The first call of a scan reads the folder's whole index. Valid until the next read.
  const DiskState* private_directory(std::uint64_t inode);

 private:
  FolderScope& folder_;
  std::optional<std::map<std::uint64_t, DiskState>> private_directories_;  // by inode
};

}  // namespace syncline::core
