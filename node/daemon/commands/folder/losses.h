#pragma once
#include "node/daemon/folders/folders.h"

namespace syncline {

// Answers a LossesRequest, after workers have walked the folder. Call it on the loop thread.
// `driver` must outlive `scheduler`.
void survey_losses(const LossesRequest& request, const Folders& folders, ReplicaDriver& driver,
                   WorkScheduler& scheduler, ControlAnswer answer);

}  // namespace syncline
