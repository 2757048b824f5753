#pragma once
#include <string>

#include "storage/folder/folder.h"
#include "storage/index/index.h"

namespace syncline {

// For `folder resume`: writes a lost marker again if the index recognises the files at `path`. The
// folder is then treated like a restored backup, so its gaps delete nothing on other nodes. Returns
// true after a repair and false if none was needed. An error names the cure. Runs on the index's
// thread; a repair waits for the disk. `refill`: the administrator vouches for the directory.
Result<bool> restore_marker(const std::string& path, const Folder::Identity& identity,
                            const Index& index, bool refill);

inline constexpr const char* kMarkerRestored =
    "Repaired: .syncline/ had lost its marker, but the index recognises the files. Stop the "
    "program that removed it, such as an old `rsync --delete` job.";
inline constexpr const char* kRefilling =
    "Missing files now come from the other servers. Follow it with: syncline status --watch";

}  // namespace syncline
