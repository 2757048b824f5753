#pragma once
#include <string>

#include "protocol/control/control.h"

namespace syncline {

// Returns the text of `syncline status`.
std::string render_status(const StatusReply& status, bool verbose);
// Returns the table of folders with all its columns and details, for `syncline folder list`.
std::string render_folder_table(const StatusReply& status);

}  // namespace syncline
