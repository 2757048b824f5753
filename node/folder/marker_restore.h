#pragma once
#include <string>

#include "node/folder/folder_context.h"

namespace syncline {

// For `folder resume`: replaces a lost or doubtful marker if the index recognises the files. The
// folder is then treated like a restored backup, so its gaps delete nothing on other nodes. Returns
// true if it did, and false if there was no need. An error names the cure. Runs on the index's
// thread, and may wait for the disk. `refill`: the administrator vouches for the directory.
Result<bool> restore_marker(const FolderOptions& options, const Index& index, bool refill);

inline constexpr const char* kMarkerRestored =
    "Restored: the marker was lost, but the index recognises the files. What is missing or older "
    "here now comes from the other servers.";
inline constexpr const char* kRefilling =
    "Missing files now come from the other servers. Follow it with: syncline status --watch";

}  // namespace syncline
