#pragma once
#include "node/daemon/cluster/links.h"
#include "node/daemon/folders/folders.h"

namespace syncline {

// Returns the folder that `syncline folder add` means by `name`. That is the cluster's folder of
// this name while some member syncs it. Once all have removed it, the folder is *retired*, and the
// name stands for a new one. Error::refused: a member that is down may still sync it, or has the
// only ignore file, which `directory` lacks. Loop thread.
Result<ClusterFolder> choose_generation(const std::string& name, const std::string& directory,
                                        ReplicaDriver& driver, const Members& members,
                                        const Folders& folders, const Links& links);

}  // namespace syncline
