#pragma once
#include <optional>
#include <string>

#include "protocol/error.h"

// Access to the files of a synced folder, in which the site may swap any name for a link or a FIFO
// at any moment. `path` is relative to `root`, with "/" between its names. No link leads it out of
// `root`, and no link of another user leads to `root`. All functions block on the disk.
namespace syncline {

// Creates a file that everybody may read. Returns false on failure, also if the name exists.
bool create_public_file(const std::string& root, const std::string& path, std::string_view content);

// Returns the first `max_bytes` of a regular file, or nullopt on failure.
std::optional<std::string> read_file_below(const std::string& root, const std::string& path,
                                           std::size_t max_bytes);

// Returns false on failure.
bool remove_file_below(const std::string& root, const std::string& path);

// True if `entry`, a path that begins with `root`, is a directory of another file system. A walk
// through the folder must leave it out: it is not synced, and its server may hang. This function
// does not wait for that server. Always false on Windows, where such a directory is a link.
bool is_mount_below(const std::string& root, const std::string& entry);

// The next two functions are for a path that the administrator has named. It may lead through the
// site's directories, so they fail with Error::refused at a link of another user. Windows looks for
// such links before it opens the file, and not in the same step.

// Returns the first `max_bytes` of a regular file. Error::not_found: the path leads to nothing.
Result<std::string> read_trusted_file(const std::string& path, std::size_t max_bytes);

// Creates a file and its missing parents, with the usual permissions. Fails if the name exists.
Status create_trusted_file(const std::string& path, std::string_view content);

}  // namespace syncline
