#pragma once
#include <string>

#include "node/daemon/drivers/replica_driver.h"
#include "node/daemon/monitoring/disk_gauge.h"

namespace syncline {

// Returns what `status` says about the largest history on a disk that is full, or on which a file
// waits for space. Returns "" if there is none. Deleting a file frees space only on the server
// where it is done, because the others keep it as an old version. Loop thread.
std::string history_space_advice(const ReplicaDriver& driver, const Folders& folders,
                                 const DiskGauge& disks);

}  // namespace syncline
