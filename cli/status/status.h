#pragma once
#include <string>

#include "protocol/control/control.h"

namespace syncline {

// Returns the text of `syncline status`.
std::string render_status(const StatusReply& status, bool verbose);
// Returns the table of folders with all its columns and details, for `syncline folder list`.
std::string render_folder_table(const StatusReply& status);
// Returns, for example, "3.0 GiB of 40 GiB read at 119 MiB/s, about 5m 18s left", or "" if the scan
// has read nothing.
std::string render_scan(const ScanStatus& scan);

}  // namespace syncline
