#pragma once
#include <functional>
#include <string>

#include "protocol/error.h"
#include "storage/disk/file_system.h"

namespace syncline {

// Reads the folder's ignore file for IgnoreRules::parse(). Returns "" if it is missing. Reads one
// byte beyond limits::ignore_file_bytes, so that the parser sees the excess. Fails with Error::busy
// while it is being written, and with Error::unsupported if it is not a regular file.
Result<std::string> read_ignore_file(FileSystem& fs);

// Returns the `folder_path` for IgnoreRules::parse(): the folder's own `path`, unless a rule may
// well begin with that, because the folder /data has a directory named data.
std::string folder_path_for_rules(FileSystem& fs, const std::string& path);

// Replaces the ignore file by what `edit` makes of its bytes, as an editor saves a file. It never
// writes to the old file, which may be a link to any other. The new file keeps the owner and the
// permissions, or gets the folder's owner if it is the first. Fails like read_ignore_file() or
// `edit`, and with Error::busy if another program changes the file meanwhile. Blocks on the disk.
Status edit_ignore_file(FileSystem& fs,
                        const std::function<Result<std::string>(const std::string&)>& edit);

}  // namespace syncline
