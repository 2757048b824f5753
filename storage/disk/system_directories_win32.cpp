#include "storage/disk/system_directories.h"

namespace syncline {

// The recycle bin has the last spelling on a volume on which Windows is or was installed.
std::vector<std::string> system_directories() {
  return {"System Volume Information", "$RECYCLE.BIN", "$Recycle.Bin"};
}

}  // namespace syncline
