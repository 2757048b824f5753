#pragma once
#include <string>

#include "protocol/control/control.h"

namespace syncline {

// Returns the text of `syncline status`.
std::string render_status(const StatusReply& status, bool verbose);
// Returns its part about the folders.
std::string render_folder_table(const StatusReply& status);

}  // namespace syncline
