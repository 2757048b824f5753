#include "storage/disk/system_directories.h"

namespace syncline {

// lost+found is excluded only while it is private, because a site may use that name, too.
std::vector<std::string> system_directories() { return {}; }

}  // namespace syncline
