#pragma once
#include <cstdint>
#include <deque>
#include <optional>

namespace syncline {

// Follows the latest series of deletions in a folder, and finds the time to which a rewind would
// undo it. The more files a series has deleted, the longer it may pause, because an administrator
// who moves the uploads by hand needs time for the next command.
//
// Times are milliseconds since 1970. Use it from one thread.
class DeletionSeries {
 public:
  struct Undo {
    std::uint64_t ms = 0;
    std::uint64_t files = 0;  // how many of the deleted files existed at that time
  };

  DeletionSeries() = default;
  // Continues a series after a restart, from what undo() and ends_ms() returned before it.
  DeletionSeries(Undo undo, std::uint64_t ends_ms) : candidates_{undo}, ends_ms_(ends_ms) {}

  // Reports the deletion of a file whose last version was written at `written_ms`.
  void add(std::uint64_t written_ms, std::uint64_t deleted_ms);
  // Allows the longest pause to a series that has not ended by `now_ms`.
  void prolong(std::uint64_t now_ms);
  // Returns the latest of the times that bring back the most files, or nullopt if the series has
  // ended. That need not be its beginning: a site that deletes temporary files all day has also
  // taken uploads since then.
  std::optional<Undo> undo(std::uint64_t now_ms) const;
  // Returns when the series ends, unless another deletion comes first.
  std::uint64_t ends_ms() const { return ends_ms_; }
  bool empty() const { return candidates_.empty(); }

  // Set by the caller if the folder's marker file was among the deletions. A new series resets it.
  bool has_taken_marker = false;

 private:
  std::deque<Undo> candidates_;  // the oldest first; at most kMaxUndoCandidates
  std::uint64_t ends_ms_ = 0;
};

}  // namespace syncline
