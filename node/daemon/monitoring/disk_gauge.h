#pragma once
#include <algorithm>

#include "node/daemon/folders/folders.h"
#include "node/loop/scheduler.h"

namespace syncline {

// Measures the free space on the disks of the folders and of the state directory. A worker does
// that, because a disk may hang.
class DiskGauge {
 public:
  DiskGauge(const Home& home, WorkScheduler& scheduler, const Folders& folders)
      : home_(home), scheduler_(scheduler), folders_(folders) {}

  // Returns the latest figures of the folder's disk with the least free space. Orders new ones if
  // they are old.
  DiskCapacity read();
  // Names the folders whose disks were out of bytes or inodes at the latest reading, or returns "".
  std::string problem() const;
  // Warns if the disk of the state directory was nearly full at that reading, or returns "".
  std::string index_problem() const;
  bool is_full(FolderId folder) const { return std::ranges::count(latest_.full, folder) > 0; }

 private:
  struct Reading {
    DiskCapacity least;
    std::vector<FolderId> full;
    bool is_index_short = false;  // and problem() does not tell of that disk
  };
  static Reading measure(const std::string& home, const FolderSlots& slots,
                         const std::vector<FolderId>& folders);

  const Home& home_;
  WorkScheduler& scheduler_;
  const Folders& folders_;
  Reading latest_;
  Clock::time_point due_{};  // never, while a worker measures
};

}  // namespace syncline
