#pragma once
#include <deque>
#include <unordered_map>

#include "node/replica/ledger/folder_scope.h"

namespace syncline::core {

// Tells which file contents are *young*: they first arrived less than
// HistoryPolicy::protect_after_seconds ago, by this node's monotonic clock. The history may drop
// contents that were replaced while they were young, and must keep the others. The age belongs to
// the hash, so that an attacker cannot reset it by renaming or touching a file.
//
// The ages are kept only in memory, and unknown contents count as old, which is the safe side. That
// applies after a restart, and when there are more than kMaxRemembered entries.
class ContentAges {
 public:
  ContentAges(const FolderScope& folder, const HistoryPolicy& policy)
      : folder_(folder), policy_(policy), added_ms_(folder.now_ms()) {}

  // True if the version was written within `protect_after_seconds`, and since this node has been
  // running the folder. A version that a scan of the disk has found, and not the file watcher, is
  // never recent, because its age is unknown.
  bool is_recent(const Record& version) const;
  bool is_young(const Hash128& content) const;
  // Call this when a file has become the current version of its path. `is_kept` says that the
  // history already has its contents.
  void on_arrived(const Record& version, bool is_kept);
  // Call this when a file has been replaced. Old contents then stay old if they come back under
  // another name, as they do in a rename.
  void on_replaced(const Hash128& content) { remember(content, 0); }
  void forget_expired();

  void check_invariants(InvariantReport& report) const;

 private:
  static constexpr std::size_t kMaxRemembered = 200'000;  // an entry takes 56 bytes

  std::uint64_t protect_after_ms() const { return policy_.protect_after_seconds * 1000; }
  bool is_on_disk_before(const Record& version) const;
  void remember(const Hash128& content, std::uint64_t young_until_ms);

  const FolderScope& folder_;
  const HistoryPolicy& policy_;
  const std::uint64_t added_ms_;
  // Keyed by the first 64 bits of the hash. The value is 0 for contents that are known to be old.
  std::unordered_map<std::uint64_t, std::uint64_t> young_until_ms_;
  // When to forget each entry of `young_until_ms_`, and its key, in ascending order of time.
  std::deque<std::pair<std::uint64_t, std::uint64_t>> expiries_;
};

}  // namespace syncline::core
