#pragma once
#include <deque>
#include <unordered_map>

#include "node/replica/ledger/folder_scope.h"

namespace syncline::core {

// Tells young contents from old ones. A content is young for a while after its first arrival, by
// this node's monotonic clock. Its names and attributes do not matter.
//
// Only the young are remembered, and only in memory. So whatever is in doubt counts as old: after
// a restart, and while more than kMaxRemembered contents are young.
class ContentAges {
 public:
  ContentAges(const FolderScope& folder, const HistoryPolicy& policy)
      : folder_(folder), policy_(policy), added_ms_(folder.now_ms()) {}

  // True if the version was written just now: not found by a scan, nor before this node's start.
  bool is_recent(const Record& version) const;
  bool is_young(const Hash128& content) const;
  // Call when a file has become live. `is_kept`: the history knows its content.
  void on_arrived(const Record& version, bool is_kept);
  // Call when a file has been replaced. Its content may come back under another name.
  void on_replaced(const Hash128& content) { remember(content, 0); }
  void forget_the_aged();

 private:
  static constexpr std::size_t kMaxRemembered = 200'000;  // of 56 bytes each

  std::uint64_t youth_ms() const { return policy_.protect_after_seconds * 1000; }
  bool is_on_disk_before(const Record& version) const;
  void remember(const Hash128& content, std::uint64_t young_until_ms);

  const FolderScope& folder_;
  const HistoryPolicy& policy_;
  const std::uint64_t added_ms_;
  std::unordered_map<std::uint64_t, std::uint64_t> young_until_ms_;  // by the hash's first half
  std::deque<std::pair<std::uint64_t, std::uint64_t>> expiries_;     // times and keys
};

}  // namespace syncline::core
