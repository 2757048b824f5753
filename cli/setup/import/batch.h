#pragma once
#include <string>
#include <vector>

#include "cli/setup/import/import.h"

// Reads the language of cmd.exe, for cwRsync's batch files.
namespace syncline {

// Returns the rsync commands of the batch file named `file`. A variable is filled in only if a
// plain SET line has certainly given it its value. Any other stays, and the job is then refused.
// Every other line that mentions rsync is returned with `is_other_job`.
std::vector<ClientLine> rsync_lines_of_batch(std::string_view text, const std::string& file);

}  // namespace syncline
