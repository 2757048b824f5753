#pragma once
#include <string>

#include "protocol/ids.h"

namespace syncline {

// The name under which Index::put_meta() saves, as a varint, how many deletions of the folder wait
// unread behind a burst. The site has deleted those files, so the scan after a pause or a restart
// must not take them for a sign of a missing disk.
inline std::string unread_deletions_key(FolderId folder) {
  return "unread deletions/" + std::to_string(folder);
}

}  // namespace syncline
