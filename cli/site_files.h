#pragma once
#include <optional>
#include <string>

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

}  // namespace syncline
