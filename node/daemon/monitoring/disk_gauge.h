#pragma once
#include <algorithm>

#include "node/daemon/folders/folders.h"
#include "node/loop/scheduler.h"

namespace syncline {

// Measures the free space on the folders' disks. A worker does that, because a disk may hang.
class DiskGauge {
 public:
  DiskGauge(WorkScheduler& scheduler, const Folders& folders)
      : scheduler_(scheduler), folders_(folders) {}

  // Returns the latest figures of the disk with the least free space. Orders new ones if they are
  // old.
  DiskCapacity read();
  // Names the folders whose disks were out of bytes or inodes at the latest reading, or returns "".
  std::string problem() const;
  bool is_full(FolderId folder) const { return std::ranges::count(latest_.full, folder) > 0; }

 private:
  struct Reading {
    DiskCapacity least;
    std::vector<FolderId> full;
  };
  static Reading measure(const FolderSlots& slots, const std::vector<FolderId>& folders);

  WorkScheduler& scheduler_;
  const Folders& folders_;
  Reading latest_;
  Clock::time_point due_{};  // never, while a worker measures
};

}  // namespace syncline
