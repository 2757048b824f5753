#pragma once
#include <map>

#include "node/replica/base/rename_targets.h"
#include "protocol/ignore.h"
#include "storage/index/history_table.h"

namespace syncline {

// One deletion of a directory.
struct DirectoryRemoval {
  PastVersion directory;  // its last version before that
  // Files that were deleted after this time are not part of it. UINT64_MAX if the directory has
  // never come back.
  std::uint64_t latest_ms = UINT64_MAX;
};

// Returns the deletions of a directory, the newest first. `versions` is the start of
// HistoryTable::list() for its path. Loop thread.
std::vector<DirectoryRemoval> removals_among(const Index& index,
                                             const std::vector<HistoryRow>& versions);

// Finds the latest deletions in this node's history of one folder, a slice at a time. It leaves out
// the files that were renamed or have come back, and takes the files that were deleted with their
// directory for one deletion. Loop thread. `index` must outlive it.
class RecentDeletions {
 public:
  static constexpr std::size_t kMaxListed = 100;
  struct Deletion {
    PastVersion version;  // of the file, or of the directory
    std::uint64_t files = 1, bytes = 0;
  };

  // Looks for deletions from `since_ms` on, of the paths that match `pattern`; "*" matches all.
  RecentDeletions(Index& index, FolderId folder, const std::string& pattern, std::uint64_t since_ms,
                  std::uint64_t now_ms);

  // Reads the next slice. Returns true once the search has ended.
  bool step();
  // Returns the deletions, the newest first.
  std::vector<Deletion> result() const;
  // Returns the time down to which the search has gone, or 0 if it has read all of the history.
  std::uint64_t searched_since_ms() const { return end_ms_ == 0 ? 0 : reached_ms_; }

 private:
  // A removal whose files are being counted.
  struct Removal : DirectoryRemoval {
    std::uint64_t first_ms = 0;  // when its earliest file so far was deleted
    std::size_t key = 0;         // in `found_`
    bool has_renames = false;
  };
  std::vector<HistoryRow> next_rows(const HistoryTable& table);
  void take(const HistoryTable& table, const HistoryRow& row);
  Removal* known_removal_of(const HistoryRow& file);
  Removal* begin_removal(const HistoryTable& table, const HistoryRow& file);
  void count(const HistoryRow& file, const Removal* removal);
  bool matches(const std::string& path, bool is_directory) const;
  bool is_done() const;

  Index& index_;
  const FolderId folder_;
  const std::optional<IgnoreRules> pattern_;
  const std::uint64_t since_ms_, now_ms_;
  // The rows stored from `end_ms_` on have been read. The next slice covers `span_ms_` before that.
  std::uint64_t end_ms_, span_ms_ = 1;
  // When the latest row of the last slice was replaced. `end_ms_` is by the retention clock
  // instead.
  std::uint64_t reached_ms_ = UINT64_MAX;
  Bytes after_;  // within one millisecond that has more rows than a slice
  std::size_t examined_ = 0;
  RenameTargets rename_targets_;
  std::map<std::string, Removal> removals_;
  std::map<std::size_t, Deletion> found_;  // in the order in which they were found
  std::size_t next_key_ = 0;
};

// False for a version that has come back, or has only got other attributes.
bool is_gone_from(const Index& index, const Record& version);

}  // namespace syncline
