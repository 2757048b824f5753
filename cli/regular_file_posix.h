#pragma once
#include <sys/stat.h>

#include <string>

namespace syncline {

// Returns the first `max_bytes` of a file that the site may have named, such as an include of the
// web server, and fills `about`. Follows every symlink, so the caller must not print the text.
// Returns "" for a FIFO, a device or a file of /proc, which are not even opened.
std::string read_regular_file(const std::string& path, std::size_t max_bytes, struct stat& about);

}  // namespace syncline
