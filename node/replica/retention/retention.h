#pragma once
#include <array>

#include "node/replica/contents/history_store.h"
#include "node/replica/ledger/alarm_book.h"

namespace syncline::core {

// Returns the kind by which the rules of a cache judge a past version. A tombstone has none itself.
inline Kind kind_of_past(Kind version, Kind successor) {
  return version == Kind::deleted ? successor : version;
}

// Decides which past versions are dropped from one folder's history, and drops them, a page of rows
// (one for each version) at a time.
//
// A version is *protected* if it was live (the current version of its path) for at least
// HistoryPolicy::protect_after_seconds. It stays for the whole retention period, unless an
// administrator *releases* it, by approving the mass change (one server's deletion or rewriting of
// many files) that replaced it, or by restoring another version over it. On an archive (a member
// that keeps past versions which no other member can erase), only commands on the archive itself
// release a version.
//
// Other versions are dropped early if the history exceeds its quota, or the disk is below its
// minimum free space, unless a conflict or a restore needs them. A path with many versions gives up
// its own first, so that a busy log does not push out a deleted upload. If that is not enough, the
// MassChangeGuard raises an alarm. Times are milliseconds since 1970, and ages are measured by the
// RetentionClock.
class Retention {
 public:
  Retention(FolderScope& folder, HistoryStore& store, const AlarmBook& book);

  // Returns the time since which all protected versions are listed, or nullopt if the history is
  // off.
  std::optional<std::uint64_t> since_ms() const;
  // Returns the time since which all protected versions also have their contents.
  std::optional<std::uint64_t> restorable_since_ms() const;
  // Returns the time since which no version at all has been dropped, not even a short-lived one.
  std::uint64_t all_kept_since_ms() const { return all_kept_since_ms_; }
  // Call this when this node has received all protected versions from a peer whose history is
  // complete since `since_ms`. This history then reaches back as far.
  void reach_back_to(std::uint64_t since_ms);

  // True if the row is protected and not released. Rows that a conflict or a restore needs are left
  // out, because they must not cause an alarm about the quota.
  bool protects(const HistoryRow& row) const;
  // True if an administrator's restore or approval has ended the row's protection.
  bool is_released(const HistoryRow& row) const;
  bool has_expired(const HistoryRow& row) const;
  // True if the version is in a cache, so that the history does not keep it.
  bool is_cached(const PastVersion& version) const;
  // Returns how much space protected versions may use without an alarm. That is the quota, or less
  // if the disk is at its minimum free space.
  Footprint allowance() const;
  bool fits() const { return !has_too_many() && used().fits(allowance()); }
  // True if the history exceeds its limits, although everything that may be dropped has been.
  bool is_over_limit() const { return is_over_limit_; }

  // Makes the next tick examine all rows again. Call this when the alarms, or the administrator's
  // decisions on them, have changed.
  void reconsider() {
    cursors_ = {};
    has_more_ = true;
    is_over_limit_ = false;
  }
  // For the next hour, drops the unprotected versions that were live at `at_ms` only as a last
  // resort. This is for a *rewind*, which restores the folder's state at `at_ms`. The files that it
  // replaces enter the history, and would otherwise push out those that it still needs.
  void pin_for_rewind(std::uint64_t at_ms);

  void tick();
  std::uint64_t next_tick_ms() const;

 private:
  // The order in which rows are dropped to free space. Rows of the rank `kept` are never dropped
  // for that. A `loser` has lost a conflict that is resolved by now. Nobody may have seen its
  // contents, whereas a `short_lived` version was replaced on purpose.
  enum class Rank { oversized, short_lived, released, loser, pinned, kept };
  Rank rank_of(const HistoryRow& row) const;
  // True if an open conflict or an unfinished restore needs the row's contents.
  bool is_needed(const HistoryRow& row) const;
  bool is_in_use(const HistoryRow& row) const;
  Footprint used() const { return store_.table.totals().kept - store_.conflicts.used(); }
  bool has_too_many() const { return store_.table.totals().versions > policy_.max_versions; }
  // These four handle one page of rows, and return true if there is more to do.
  bool walk(Bytes& cursor, const std::function<bool(HistoryRow&)>& visit);
  bool expire();
  bool drop_cached();
  bool shrink();
  void claim_moved_contents(const HistoryRow& row);
  // Drops rows of the same path as `row`, up to `rank`, that are at least `distance` versions
  // older, if the path has many versions.
  void drop_older(const HistoryRow& row, std::size_t distance, Rank rank, bool with_row);
  void drop(HistoryRow& row, bool with_row);
  void flush();
  void save();

  FolderScope& folder_;
  HistoryStore& store_;
  const AlarmBook& book_;
  const HistoryPolicy& policy_;
  // The values behind since_ms(), restorable_since_ms() and all_kept_since_ms(). They are saved in
  // the index. `since_ms_` is 0 while nothing is being recorded.
  std::uint64_t since_ms_ = 0, restorable_since_ms_ = 0, all_kept_since_ms_ = 0;
  std::uint64_t rewind_ms_ = kNever;  // the time that was passed to pin_for_rewind()
  // The size of folder and history at the last measurement of the disk. Then three monotonic times:
  // the next measurement, the last tick, and the next reset of `cursors_`.
  std::uint64_t measured_bytes_ = 0, measure_ms_ = 0, ticked_ms_ = 0, restart_ms_ = 0;
  // The positions at which the walks over the rows, oldest first, resume in the next tick. The
  // first is for expire(). The others are for shrink(), which makes a separate walk for each kind
  // of contents or rows that it may drop.
  std::array<Bytes, 12> cursors_;
  // The caches that drop_cached() has last begun for, and the positions of its two walks, each
  // until that has ended.
  CacheRules swept_caches_;
  std::optional<Bytes> claiming_after_, dropping_after_;
  bool has_more_ = true, flush_failed_ = false, is_over_limit_ = false;
};

}  // namespace syncline::core
