#pragma once
#include <functional>
#include <map>
#include <set>

#include "node/replica/base/rename_targets.h"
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

  using Filter = std::function<bool(const std::string& path, bool is_directory)>;

  // Looks for deletions from `since_ms` on, of the paths that `matches` accepts.
  RecentDeletions(Index& index, FolderId folder, Filter matches, std::uint64_t since_ms,
                  std::uint64_t now_ms);

  // Reads the next slice. Returns true once the search has ended.
  bool step();
  // Returns the deletions, the newest first.
  std::vector<Deletion> result() const;
  // Returns the time down to which the search has gone, or 0 if it has read all of the history.
  std::uint64_t searched_since_ms() const { return end_ms_ == 0 ? 0 : reached_ms_; }

 private:
  struct File : HistoryRow {
    bool is_renamed = false;
  };
  // A removal whose files are being counted, from its last burst backwards.
  struct Removal : DirectoryRemoval {
    std::uint64_t first_ms = 0;  // when its earliest file so far was deleted
    std::size_t key = 0;         // in `found_`
    bool has_renames = false;
    bool has_burst = true;          // the burst that reaches `first_ms` belongs to it
    std::vector<File> undecided{};  // that burst's files, while they are too few to belong
    std::set<std::size_t> paths{};  // hashes, because a restore takes each path once
  };
  // Removals by their directory, and how long before its deletion a burst of theirs may have ended.
  struct Removals {
    std::uint64_t reach_ms = 0;
    std::map<std::string, Removal> by_path{};
    bool reaches(const PastVersion& directory, std::uint64_t first_ms, std::uint64_t ms) const;
  };
  std::vector<HistoryRow> next_rows(const HistoryTable& table);
  void take(const HistoryRow& row);
  void reject_burst(Removal& removal);
  Removal* removal_of(const File& file, Removals& removals);
  void count(const File& file, Removal* removal);
  bool is_done() const;

  Index& index_;
  const FolderId folder_;
  const Filter matches_;
  const std::uint64_t since_ms_, now_ms_;
  // The rows stored from `end_ms_` on have been read. The next slice covers `span_ms_` before that.
  std::uint64_t end_ms_, span_ms_ = 1;
  // When the latest row of the last slice was replaced. `end_ms_` is by the retention clock
  // instead.
  std::uint64_t reached_ms_ = UINT64_MAX;
  Bytes after_;  // within one millisecond that has more rows than a slice
  std::size_t examined_ = 0;
  RenameTargets rename_targets_;
  // A burst that is too small to belong to a later removal may still be a removal of its own.
  Removals removals_, small_removals_;
  std::map<std::size_t, Deletion> found_;  // in the order in which they were found
  std::size_t next_key_ = 0;
};

// False for a version that has come back, or has only got other attributes.
bool is_gone_from(const Index& index, const Record& version);

}  // namespace syncline
