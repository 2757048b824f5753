#pragma once
#include "node/daemon/folders/folders.h"

namespace syncline {

// Carries out `syncline folder revert`. Answers once the changes have been counted, which a worker
// does for a subtree. Call it on the loop's thread; the references must outlive the answer.
void revert_local_changes(const RevertRequest& request, const Folders& folders,
                          ReplicaDriver& driver, WorkScheduler& scheduler, ControlAnswer answer);

}  // namespace syncline
