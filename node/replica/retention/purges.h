#pragma once
#include <deque>

#include "node/replica/retention/erased_contents.h"
#include "protocol/control/purge_messages.h"

namespace syncline::core {

// Carries out *purges* in one folder: an administrator's orders to erase the past versions of a
// path. A purge is stored as a replicated value in the cluster's internal folder. So it also
// reaches a member that is down at the moment, and applies to old versions that arrive later.
//
// An archive (a member that keeps past versions which no other member can erase) obeys only the
// purges that were ordered on the archive itself, because a compromised member can write any
// replicated value. It keeps them in its local index.
class Purges {
 public:
  Purges(FolderScope& folder, Contents& contents);

  // Orders a purge of `path` and everything below it; "" is the whole folder. See
  // Replica::purge_history().
  Result<Hlc> order(const std::string& path, std::optional<Hlc> written_before,
                    std::optional<Hlc> planned);
  // See Replica::purge_remainder().
  Remainder remainder(const std::string& path, Hlc ordered) const;
  // True if the version must not enter the history.
  bool covers(const PastVersion& version) const;
  // Call when a value of the cluster's internal folder has changed.
  void on_value(const std::string& name);
  // Drops the contents of the losing versions of conflicts that a purge covers. Call this when
  // leftover files were found in the directory that stores those contents (see KeptVersions),
  // because the node may have stopped in the middle of a purge.
  void release_losers();

  void tick(const Peers& peers);
  std::uint64_t next_tick_ms() const;

 private:
  // Covers the versions at or below `path` that were written before `written_before`, or replaced
  // before `replaced_before_ms`.
  struct Purge {
    std::string path;
    Hlc written_before{};
    std::uint64_t replaced_before_ms = 0;
    bool is_directory = false;
    Hlc ordered{};
    bool covers(const PastVersion& version) const;
  };
  std::string name_of(std::string_view path) const;
  bool is_archive() const { return folder_.env.options.archive; }
  Bytes value_of(const std::string& name) const;
  std::optional<Purge> read(const std::string& name) const;
  void enqueue(const std::string& name);
  std::string unapplied_path(const std::string& path, Hlc ordered) const;
  bool has_work() const;
  void find_unfinished();
  void sweep_losers();
  bool erase_page(Purge purge, std::size_t& examined);
  std::size_t drop_losers(const std::string& path, Bytes& cursor,
                          const std::function<bool(const PastVersion&)>& is_purged);

  FolderScope& folder_;
  Contents& contents_;
  const std::string directory_;  // where this folder's purges are in the cluster's folder
  ErasedContents erased_{folder_, contents_};
  bool any_ = false;
  // True if a purge ran before this node had caught up, and so must run again afterwards.
  bool repeats_ = false;
  // The names of the purges to carry out, at most 2 * kPageEntries.
  std::deque<std::string> queue_;
  // The cursor of the search for unfinished purges, which runs at the start and after the queue has
  // overflowed. Unset otherwise.
  std::optional<std::string> search_after_{""};
  // How far the first purge in the queue has come: in the history, and then among the conflicts.
  Bytes cursor_, conflict_cursor_;
  std::optional<Bytes> sweep_after_;  // the cursor of release_losers(), while that runs
  std::uint64_t erased_count_ = 0;    // for Remainder::erased; includes those in `erased_`
};

}  // namespace syncline::core
