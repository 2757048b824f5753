#pragma once
#include "node/daemon/folders.h"
#include "node/loop/scheduler.h"

namespace syncline {

// Measures the room on the folders' disks. A worker does that, because a disk may hang.
class DiskGauge {
 public:
  DiskGauge(WorkScheduler& scheduler, const Folders& folders)
      : scheduler_(scheduler), folders_(folders) {}

  // Returns the latest figures of the disk with the least free space. Orders new ones if they are
  // old.
  DiskRoom read();

 private:
  WorkScheduler& scheduler_;
  const Folders& folders_;
  DiskRoom latest_;
  Clock::time_point due_{};  // never, while a worker measures
};

}  // namespace syncline
