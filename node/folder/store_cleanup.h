#pragma once
#include "node/folder/folder_context.h"

namespace syncline {

// Cleans up what an earlier run left in .syncline/ of a folder that was just opened. A partial
// download stays if a pending path can use it. Kept versions that no conflict needs are dropped if
// the tree has their bytes, and else reported by a KeptFound event. Blocks the loop's thread.
void clean_store(const FolderContext& context, Folder& folder);

// The first step of clean_store() after a power loss: see Folder::undo_forgotten().
void undo_forgotten_applies(const Index& index, FolderId id, Folder& folder);

}  // namespace syncline
