#pragma once
#include <string>

#include "protocol/error.h"
#include "storage/disk/file_system.h"

namespace syncline {

// Reads the folder's ignore file for IgnoreRules::parse(). Returns "" if it is missing or not a
// regular file. Reads one byte beyond limits::ignore_file_bytes, so that the parser sees the
// excess. After an error the rules are unknown.
Result<std::string> read_ignore_file(FileSystem& fs);

}  // namespace syncline
