#pragma once
#include <chrono>
#include <cstdint>
#include <string>

namespace syncline {

// A request to look at one path of a folder (Folder::observe). Only what the disk shows then
// counts. So a needless look costs a stat, but a missing look loses a write. Intake makes looks
// from events, and Scanner from a scan.
struct Look {
  std::string path;  // kRootPath: the folder's own directory; "" (with `subtree`): the whole folder
  bool force = false;            // Read the file even if its fingerprint is unchanged.
  bool written = false;          // An application closed the file after writing.
  bool whole = false;            // The file was renamed to this path, so it should be complete.
  bool only_attributes = false;  // No write was seen: Folder::observe_attributes() is enough.
  bool directory = false;        // Hint: the path was a directory when last seen.
  bool file = false;             // Hint: it was a regular file, so no stat is needed first.
  bool missing = false;          // The index has the path, but a scan did not find it.
  bool leads = false;            // A renamed directory. Report it before its entries.
  bool subtree = false;          // Give `path` and everything below it to a Scanner.
  std::string moved_from;        // The path before a rename; empty if unknown.
  std::string reason;            // Why a subtree is scanned, for `status`.
  std::uint32_t attempts = 0;    // Looks in a row that found the file busy (Intake::again).
  std::chrono::steady_clock::time_point busy_since{};  // The first of those looks.
};

}  // namespace syncline
