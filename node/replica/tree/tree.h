#pragma once
#include <map>

#include "node/replica/applier/kept_rules.h"
#include "node/replica/applier/scheduler.h"
#include "node/replica/observer/blocked_paths.h"
#include "node/replica/observer/path_reader.h"
#include "node/replica/peers/gossip.h"
#include "node/replica/tree/cluster_rules.h"
#include "node/replica/tree/outstanding_changes.h"

namespace syncline::core {

// The resources that all folders of a node share.
struct TreeResources {
  explicit TreeResources(Env& env) : wants(env), intents(env), durability(env) {}

  Budget budget;
  Wants wants;
  DeltaCache deltas;
  IntentLog intents;
  Durability durability;
};

// What the folders hold of the TreeResources, counted anew to check the resources' own totals.
struct HeldResources {
  Budget budget;
  IntentLog::Slots intents;
};

// Everything that this node does in one folder. Wires the folder's parts together, and hands each
// event, external or internal, to the part that it concerns.
class Tree {
 public:
  Tree(Env& env, Ledger& ledger, const Gossip& gossip, TreeResources& shared, FolderId id,
       const FolderSettings& settings);
  // Call before the folder is removed from this node. Returns the jobs that are still running.
  std::vector<JobId> close();

  FolderScope& folder() { return folder_; }
  const FolderScope& folder() const { return folder_; }
  Contents& contents() { return contents_; }
  const Contents& contents() const { return contents_; }
  OutstandingChanges& changes() { return changes_; }
  const BlockedPaths& blocked() const { return blocked_; }
  const ClusterRules& cluster_rules() const { return cluster_rules_; }
  OldFiles& old_files() { return reader_.old_files; }
  const OldFiles& old_files() const { return reader_.old_files; }

  void on(const PathsChanged& event);
  void on(const ScanFound& event);
  void on(const ScansChanged& event);
  void on(const Observed& event);
  void on(const FolderStopped& event);
  void on(const ScanFinished& event);
  void on(const DiskOpened& event);
  void on(const IgnoreChanged& event) { observer_.holds.on_rules(event.rules); }
  void on(const OrphanedWriteFound& event);
  void on(const KeptFound& event);
  // Returns false for another tree's job.
  bool on(const FileDone& event) { return folder_.jobs.complete(event); }
  void on_durable() { applier_.on_durable(); }
  // Call when a peer has connected, or has completed its first sync, because it may have contents
  // that were missing. The counts of failed attempts are reset, since they say nothing about that
  // peer.
  void on_new_source();
  void on_link_down(const NodeId& peer);
  // While the node's clock is wrong, the results of *reads* (checks of paths for local changes) are
  // dropped, because new versions would get wrong dates. A scan makes up for them.
  void set_clock_wrong(bool wrong);

  void deliver(InternalEvent& event);
  // Call when all internal events are delivered.
  void schedule_arrived() { scheduler_.schedule_arrived(); }
  void tick();
  // Call at the end of each step, after everything that can queue a read in the PathTable.
  void start_reads() { reader_.start_reads(); }
  std::uint64_t next_tick_ms() const;

  // See the methods of Replica with these names.
  Status revert(const std::string& path) { return observer_.holds.revert(path); }
  Status repair(const std::string& path, const DiskState& known, const Hash128& found);
  bool reapply_owner(const std::string& path);
  PathView explain(const std::string& path, Kind on_disk = Kind::file);
  bool is_busy() const;
  bool idle() const;

  // Notes that a user's request begins or ceases to wait for the path. Calls must be paired.
  void set_urgent(const std::string& path, bool urgent) { applier_.set_urgent(path, urgent); }
  // Tries to begin applying a *pending* path (one whose winning version is not on the disk yet)
  // now, ahead of the older ones.
  void expedite(const std::string& path, bool skip_backoff);

  bool has_task(const std::string& path) const { return tasks_.contains(path); }
  // True while the index may lag behind the disk at the path.
  bool is_changing(const std::string& path) const {
    return has_task(path) || observer_.is_publishing(path);
  }
  bool is_publishing() const { return folder_.table.is_publishing(); }
  std::string growing_file() const { return reader_.debouncer.growing_file(); }
  // True if a version that `vector` covers, or a successor of one, may not be on the disk yet.
  // Paths that `syncline status` lists as impossible to apply do not count.
  bool has_pending(const VersionVector& vector) const;
  // True if only an ephemeral member (such as a container) that has stopped answering has the
  // content of the pending path.
  bool is_with_absent_member(const std::string& path) const;
  // False while a change of the ignore file has yet to take effect on all paths. That takes seconds
  // if the file was shortened or removed, and until then some files are wrongly left out.
  bool has_current_rules() const;
  // Asks the peers again for the contents that all of them have said they do not have.
  void search_again();
  // Returns how long the oldest change has been pending. Costs O(tasks + retries).
  std::uint64_t measure_delay_ms();
  std::string disk_refusal() const { return applier_.space.refusal(); }

  void add_held_resources(HeldResources& held) const;
  void check_invariants(InvariantReport& report) const;

 private:
  bool is_out_of_service() const { return folder_.stopped() || clock_wrong_; }
  // obstacles.cpp
  void recheck_obstacles(const WatchEvent& event);
  void update_obstacles(const Observation& seen);
  // explain.cpp
  PathView explain_pending(const std::string& path);
  PathView explain_entries(const std::string& directory);
  PathView explain_task(const Task& task) const;

  FolderScope folder_;
  TransferQueue transfers_;
  Tasks tasks_;
  Contents contents_;
  Observer observer_;
  PathReader reader_;
  Applier applier_;
  Scheduler scheduler_;
  KeptRules kept_rules_;
  OutstandingChanges changes_;
  BlockedPaths blocked_{folder_};
  ClusterRules cluster_rules_{folder_, contents_.fetcher};
  bool clock_wrong_ = false;
  // The stored losing versions of conflicts may come from a snapshot, and be incomplete. So they
  // are hashed.
  bool is_store_restored_ = false;
};

// The folders that this node has.
using Trees = std::map<FolderId, Tree>;

// Returns null if this node does not have the folder.
template <class TreeMap>
auto* find_tree(TreeMap& trees, FolderId folder) {
  const auto it = trees.find(folder);
  return it == trees.end() ? nullptr : &it->second;
}

template <class Predicate>
bool any_tree(const Trees& trees, Predicate holds) {
  return std::ranges::any_of(trees, [&](const auto& entry) { return holds(entry.second); });
}

}  // namespace syncline::core
