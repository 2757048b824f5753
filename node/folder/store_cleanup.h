#pragma once
#include "node/folder/context/folder_context.h"

namespace syncline {

// Cleans up what an earlier run left in the store (the private working directory) of a folder that
// was just opened. A partial download stays if a version that has yet to be applied can use it. A
// file that was saved from being overwritten, and that no open conflict needs, is dropped if a
// visible file has the same bytes. Otherwise it may be the only copy, and is reported by a
// KeptFound event. Blocks the loop thread.
void clean_store(const FolderContext& context, Folder& folder);

// The first step of clean_store() after a power loss. Puts back the files that the node replaced or
// removed after the index's last sync, because their replacements may be incomplete.
void undo_forgotten_applies(const Index& index, FolderId id, Folder& folder);

}  // namespace syncline
