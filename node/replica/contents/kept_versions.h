#pragma once
#include <deque>
#include <map>
#include <set>

#include "node/replica/base/tasks.h"
#include "node/replica/contents/fetcher.h"
#include "node/replica/contents/history_store.h"

namespace syncline::core {

// Manages the *kept versions* of one folder: the files in the node's private directory `versions`,
// which hold the contents of the losing versions of open conflicts. It copies or fetches the
// contents of every such loser. When no conflict needs them any more, it moves them to the history
// or deletes them.
class KeptVersions {
 public:
  KeptVersions(FolderScope& folder, Fetcher& fetcher, HistoryStore& history, const Tasks& tasks)
      : folder_(folder), fetcher_(fetcher), history_(history), tasks_(tasks) {}

  // True if the contents belong among the kept versions.
  bool is_needed(const Hash128& hash) const {
    return pinned_.contains(hash) || folder_.index.conflict_needs(hash);
  }
  // True if this node's private directories may have the contents: they are needed, have not been
  // deleted yet, or are in the history.
  bool may_have(const Hash128& hash) const {
    return is_dropping_.contains(hash) || is_needed(hash) || history_.table.keeps(hash);
  }
  bool is_being_dropped(const Hash128& hash) const;

  // Keeps the contents until unpin(), even if no conflict needs them.
  void pin(const Hash128& hash) { pinned_.insert(hash); }
  void unpin(const Hash128& hash);
  // Drops the content in a while, unless it is needed by then.
  void drop_later(const Hash128& hash);

  void on(const ConflictChanged& event);
  void on(const LoserArrived& event);
  // Checks that the contents of all open conflicts are on the disk, and gets those that are
  // missing. With `content`, checks only the conflicts that have this hash.
  void recheck(const std::optional<Hash128>& content = std::nullopt);
  // Asks the peers again, without the usual delay, for the contents that only an *absent* member
  // had: a short-lived member, such as a container, that has stopped answering but may come back.
  void search_again();

  // With `verify`, hashes the files that it finds, because a power loss may have damaged them.
  void tick(bool verify);
  bool has_jobs() const { return running_ > 0; }
  bool idle() const { return queue_.empty() && !has_jobs(); }
  // True if the bytes of every open conflict are here, or with an absent member.
  bool is_complete() const {
    return idle() && retries_.empty() && !fetcher_.is_fetching_for_conflicts();
  }

 private:
  template <class Outcome>
  void start_job(const Record& loser, Priority priority, Jobs::Work work,
                 void (KeptVersions::*done)(const Record&, const Outcome&));
  void on_checked(const Record& loser, const bool& found);
  void on_copied(const Record& loser, const Result<Staged>& result);
  void on_stored(const Record& loser, const Result<Staged>& result);
  void fetch(const Record& loser);
  void on_fetched(const Record& loser, const FetchResult& result);
  void release(const Record& loser);
  void clear_problem(const std::string& path);
  void schedule_drop(const Hash128& hash);
  void drop_due();

  FolderScope& folder_;
  Fetcher& fetcher_;
  HistoryStore& history_;
  const Tasks& tasks_;
  std::set<Hash128> pinned_;
  std::deque<Record> queue_;                      // losers to check
  std::multimap<std::uint64_t, Record> retries_;  // losers to check again, by due time
  // Like `retries_`, for the losers whose contents only an absent member has.
  std::multimap<std::uint64_t, Record> absent_;
  std::size_t running_ = 0;
  // The unneeded contents: true while the job that drops one is running, and false while it waits
  // in `drops_`, which is ordered by due time.
  std::map<Hash128, bool> is_dropping_;
  std::set<std::pair<std::uint64_t, Hash128>> drops_;
};

}  // namespace syncline::core
