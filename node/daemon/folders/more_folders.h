#pragma once
#include "node/daemon/folders/folders.h"

namespace syncline {

// Adds the folders of SYNCLINE_MORE_FOLDERS that this node does not have yet, as `folder add` does.
// Call before the loop runs, so that the node is never ready without them. `before_start` is that
// of Folders::add().
Status add_more_folders(Folders& folders, const std::function<void()>& before_start);

}  // namespace syncline
