#pragma once
#include "node/replica/base/entries.h"
#include "node/replica/base/problems.h"

namespace syncline::core {

// True if the path's pending version removes a directory that contains a private directory of
// root's. The node cannot apply that version until an administrator acts, so nothing waits for it.
inline bool removes_private_directory(const Problems& problems, const std::string& path,
                                      const PathEntry& entry) {
  return entry.pending() && disk_kind(entry) == Kind::directory &&
         live_kind(entry) != Kind::directory && !problems.private_directories_in(path).empty();
}

}  // namespace syncline::core
