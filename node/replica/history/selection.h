#pragma once
#include "node/replica/history/bursts.h"
#include "protocol/ignore.h"

namespace syncline::core {

// The paths that a HistoryOrder applies to, and what each of its targets has found. An order
// without `targets` has one, which consists of its `path` and `match`.
class Selection {
 public:
  // The order must outlive this.
  explicit Selection(const HistoryOrder& order);

  // Returns what is wrong with a pattern, or "".
  const std::string& problem() const { return problem_; }
  bool has(const PastVersion& version) const { return !targets_of(version).empty(); }
  bool has_patterns() const { return !by_name_.empty(); }
  // True if the version is selected, but no target names its path or a directory above it.
  bool has_by_pattern_only(const PastVersion& version) const;
  // Call this with the version that is chosen for each path, in preorder. `live` is the path's
  // present content.
  void note_choice(const PastVersion& version, const Content& live);
  // Fills in `view.targets`.
  void finish(HistoryView& view) const;

 private:
  struct Tally {
    HistoryOrder::Target target;
    bool has_any = false, has_old = false, has_new = false;
    // For What::undelete of a directory: when its files were deleted, when the last of those that
    // are still missing was, when the directory itself was, and whether a restore has brought it
    // back.
    Bursts deletions{};
    std::uint64_t last_missing_ms = 0, removed_ms = 0;
    bool is_back = false;
  };
  std::vector<std::size_t> targets_of(const PastVersion& version) const;
  std::string miss_of(const Tally& tally) const;
  static void note_deletion(Tally& tally, const PastVersion& version, bool is_back);
  static void find_last_removal(const Tally& tally, HistoryView::TargetResult& result);

  const HistoryOrder& order_;
  std::vector<Tally> tallies_;
  // The positions in `tallies_`.
  std::multimap<std::string, std::size_t, std::less<>> by_path_;
  std::multimap<std::string, std::size_t, std::less<>> by_name_;  // each pattern, taken literally
  std::vector<std::pair<IgnoreRules, std::size_t>> by_pattern_;
  std::string problem_;
};

}  // namespace syncline::core
