#pragma once
#include <string>
#include <vector>

namespace syncline {

// Returns the names of the directories that the operating system keeps for itself at the top of a
// volume. A folder may be such a top, so they are never synced there, and FileSystem::list() leaves
// them out. Thread-safe.
std::vector<std::string> system_directories();

}  // namespace syncline
