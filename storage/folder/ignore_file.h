#pragma once
#include <string>

#include "protocol/error.h"
#include "storage/disk/file_system.h"

namespace syncline {

// Reads the folder's ignore file for IgnoreRules::parse(). Returns "" if it is missing. Reads one
// byte beyond limits::ignore_file_bytes, so that the parser sees the excess. Fails with Error::busy
// while it is being written, and with Error::unsupported if it is not a regular file.
Result<std::string> read_ignore_file(FileSystem& fs);

}  // namespace syncline
