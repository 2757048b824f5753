#pragma once
#include <functional>

#include "node/daemon/drivers/replica_driver.h"
#include "protocol/ignore.h"

// Finds the cluster's ignore rules for a preview. Call these on the loop's thread.
namespace syncline {

// For a folder that this node syncs.
IgnoreRules stored_ignore_rules(const Index& index, FolderId folder);

// For a folder that this node does not sync: asks the connected members in turn for the ignore
// file. Calls `done` once, now or later, with the part of the file that counts. That is empty if
// the cluster has no such file, or if no member sends it.
void fetch_ignore_file(ReplicaDriver& driver, FolderId folder, std::function<void(Bytes)> done);

}  // namespace syncline
