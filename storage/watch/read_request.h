#pragma once
#include <cstdint>
#include <optional>
#include <string>

namespace syncline {

// A request to read one path of a folder (Folder::observe), with what is known about the change.
// Only what the disk shows at the time of the read counts. A needless read therefore costs a stat,
// but a missing read loses a write. Requests come from the watcher's events and from the Scanner.
struct ReadRequest {
  std::string path{};            // kRootPath is the folder's own directory
  bool force = false;            // Hash the file even if its fingerprint is unchanged.
  bool modified = false;         // The file was written to, or the watcher cannot rule that out.
  bool closed = false;           // An application has closed the file after opening it to write.
  bool whole = false;            // The file was renamed to this path, so it should be complete.
  bool only_attributes = false;  // No write was reported, so the known hash may be kept.
  bool directory = false;        // Hint: the path was a directory when it was last seen.
  bool file = false;             // Hint: it was a regular file, so no stat is needed first.
  bool missing = false;          // Hint: it was gone.
  std::optional<std::uint64_t> file_bytes{};  // Hint: the size of the file.
  std::string moved_from{};                   // The path before a rename; empty if unknown.
  std::uint64_t scan_generation = 0;          // See FolderCondition; 0 if no scan has asked.
};

}  // namespace syncline
