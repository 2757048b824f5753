#pragma once
#include <string>

#include "protocol/control/ignore.h"
#include "storage/disk/file_system.h"

namespace syncline {

struct EditedRules {
  IgnoreEditReply reply;  // without the folder's name, and without counts
  IgnoreRules rules;      // those of the new file
};

// Carries out the request on the ignore file of the directory `fs`, whose absolute path is
// `folder_path`. No node need sync that directory yet. Fails like edit_ignore_file() and the
// functions of protocol/ignore_edit.h, and names the file then. Blocks on the disk.
Result<EditedRules> edit_ignore_rules(FileSystem& fs, const std::string& folder_path,
                                      const IgnoreEditRequest& request);

}  // namespace syncline
