#pragma once
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/replica/api/copy_lookup.h"
#include "node/replica/api/events.h"
#include "node/replica/api/history.h"
#include "node/replica/api/invariants.h"
#include "node/replica/api/options.h"
#include "node/replica/api/views.h"
#include "protocol/cache_rules.h"
#include "protocol/control/purge_messages.h"
#include "protocol/error.h"

namespace syncline {

namespace core {
class PathTable;
class Requests;
}  // namespace core

// The deterministic core of a node, which makes all decisions about replication. An event and the
// time go in, the index changes, and effects come out. The replica has no I/O, no clock and no
// thread; all calls come from one thread. Its parts are listed in dispatcher.h, and
// node/GLOSSARY.md defines their terms.
//
// Only step() returns effects. After calling any other method that changes something, the caller
// therefore sends a Tick to collect the effects of that call.
class Replica {
 public:
  // `index` must outlive the replica.
  Replica(Index& index, ReplicaOptions options);
  ~Replica();

  // Handles one event. The caller commits the index before it carries out the effects. Set `more`
  // if another step follows before that commit. Running the timers and sending new versions is then
  // left to the last step.
  std::vector<Effect> step(const Event& event, Now now, bool more = false);
  // Reports the result of Index::commit(). A Durable event must follow every FlushIndex effect,
  // even if the batch is durable already.
  void committed(std::uint64_t batch);
  // Returns the monotonic time by which the next Tick is due.
  std::uint64_t next_tick_ms() const;
  // Does not advance the clock. See PathsChanged::reported.
  ClockReading read_clock(Now now);

  // Back-pressure: true while the disk is so busy that the caller should stop delivering messages
  // that carry file contents.
  bool is_full() const;

  // Has a path read and hashed, whether or not the watcher has reported it. `done`, if any, is
  // called inside a later step, once the index has the result. It gets false if the file could not
  // be read, for example because it is being written. It is dropped if the folder is removed.
  void read_path(FolderId folder, const std::string& path, std::function<void(bool)> done, Now now);
  // Returns null if this node does not have the folder. Valid until the folder is removed.
  const core::PathTable* path_table(FolderId folder) const;
  // Returns a few of the changed paths that have been waiting for their read for at least `age_ms`,
  // because the file is still open or the queue is long.
  std::vector<LongWait> long_waits(FolderId folder, std::uint64_t now_ms,
                                   std::uint64_t age_ms) const;
  // Returns a file that is being appended to so often that it cannot be replicated yet, or "".
  std::string growing_file(FolderId folder) const;

  // Begins to sync a folder. The index must not list any of the folder's paths as being on this
  // disk. If the node has had the folder before, call forget_disk() first.
  void add_folder(FolderId folder, const FolderSettings& settings, Now now);
  // Changes how much of its past a folder keeps, from the next Tick on.
  void set_history(FolderId folder, const HistoryPolicy& policy, Now now);
  // A disposable folder (one for session files) keeps no conflicts, and forgets deleted files after
  // an hour. Call this also for folders that only other nodes sync, because every index has their
  // records.
  void set_disposable(FolderId folder, bool disposable, Now now);
  bool is_disposable(FolderId folder) const;
  // Drops the old versions and conflicts of the paths in these caches, and keeps no new ones. Not
  // stored, so call it after each start.
  void set_caches(FolderId folder, const CacheRules& rules, Now now);
  const CacheRules& caches(FolderId folder) const;  // valid until the next set_caches()
  // Returns the path for use in logs and messages. In a disposable folder the name is hidden,
  // because the name of a session file is a secret.
  std::string shown(FolderId folder, const std::string& path) const;
  // Stops syncing a folder. Its records stay in the index, and are still forwarded to the peers.
  void remove_folder(FolderId folder, Now now);
  // True while jobs may change the folder.
  bool is_busy(FolderId folder) const;
  // Makes the index forget what is on disk, for one page of paths after `after` (pass "" for the
  // first page). Returns the last of these paths, or "" at the end. The paths that
  // `is_in_copy` finds keep their versions, which the next scan verifies.
  std::string forget_disk(FolderId folder, const std::string& after,
                          const CopyLookup& is_in_copy = {});
  // True if this node has ever scanned the folder, or forget_disk() was called for it.
  bool has_had_folder(FolderId folder) const;
  // True while the index may lack files that are on this disk, because the folder's first scan, or
  // the one after a power loss, has not ended.
  bool awaits_scan(FolderId folder) const;
  // Like forget_disk(), for one path of a stopped folder. If `found` describes an existing entry,
  // the index records it as belonging to no version. In both cases the path's *live* version (the
  // winner among all known ones) is applied again.
  void disown(FolderId folder, const std::string& path, const DiskState& found);

  // Sets a replicated value of the cluster's metadata (kClusterFolder), such as "members/<hex>".
  // Nullopt deletes it.
  void put_value(const std::string& path, const std::optional<Bytes>& value, Now now);
  // Returns the values below the directory `prefix`, by path.
  std::map<std::string, Bytes> values(const std::string& prefix) const;
  // Sets the list of members whose admission has been verified. After the first call, a record
  // below "members/" is no longer enough to make a node a member. The `absent` nodes are not among
  // `members`: nothing waits for them, but they may come back. The `ephemeral` members (whose disks
  // are discarded with them) and the `archives` (members that keep past versions and serve no
  // users) do not count towards a quorum.
  void set_members(std::vector<NodeId> members, std::vector<NodeId> absent = {},
                   std::vector<NodeId> ephemeral = {}, std::vector<NodeId> archives = {});
  // Sets the reason why the cluster does not count this node as a member. The node is not ready for
  // users until the reason is reset to "".
  void set_exclusion(std::string why);
  // Returns some of the paths whose bytes this node lacks, and whose version `writer` wrote.
  std::vector<std::string> awaited_from(const NodeId& writer, std::size_t limit) const;
  // Reports that a member has refused a connection; `why` is a line for `status`. While no other
  // member is connected, this node is then not ready, and its waits for replication (start_wait())
  // fail. `mutual` means that this node would refuse that member, too. In that case a ready node
  // stays ready, because otherwise both would go out of service.
  void refused_by(const NodeId& member, std::string why, bool mutual);

  // Returns the time (ms since the Unix epoch) before which a path may have been deleted although
  // the index has no tombstone for it, or 0 if the cluster has not erased any tombstones yet.
  std::uint64_t deletions_forgotten_before_ms(Now now) const;
  // Has the files published that this node has withheld since it joined; see core::OldFiles.
  void publish_old_files(FolderId folder);

  // Resolves a conflict in favor of the winner. Error::not_found: there is no such open conflict.
  Status drop_conflict(FolderId folder, const std::string& path, const Dot& loser, Now now);
  // Resolves a conflict by making the losing version the live version of `as`, or of `path` if `as`
  // is empty. Error::invalid: a bad path. Error::refused: the target is taken or ignored, or the
  // folder is receive-only. A dry run only returns these errors.
  Status restore_conflict(FolderId folder, const std::string& path, const Dot& loser,
                          const std::string& as, Now now, bool dry_run = false);
  // Fetches the content of a conflict's loser again, because the local copy is missing or damaged.
  void refetch_kept(FolderId folder, const Hash128& content);

  // Lists or restores past versions, with the help of all members. Returns an id. An order that
  // writes goes on after a restart. Error::busy: another one is writing. Error::refused: the folder
  // is stopped, or only receives. Error::full: too many are running.
  Result<std::uint64_t> start_history(HistoryOrder order, Now now);
  // Returns the progress of an order, valid until the next call of any method. Only the latest
  // finished orders are remembered; for older ones the result is null.
  const HistoryView* history_state(std::uint64_t id) const;
  // Empties the lists of paths in history_state(), after the caller has shown them. An order that
  // has paused because those lists were full continues at the next Tick.
  void take_history_lines(std::uint64_t id);
  // Erases the past versions and conflicts at and below `path` ("": everywhere) on all members,
  // except on archives other than this node. With `written_before`, it spares the later versions.
  // With `planned`, a timestamp(), it spares what was still current then. Returns the time of the
  // order.
  Result<Hlc> purge_history(FolderId folder, const std::string& path, Now now,
                            std::optional<Hlc> written_before = {},
                            std::optional<Hlc> planned = {});
  // Returns a time that is later than that of every version which this node has.
  Hlc timestamp(Now now);
  // Returns what this node may still have of the contents that the purge of that time covers.
  // Recovery copies and retired files are unknown to the replica, so the caller must look for them.
  Remainder purge_remainder(const PurgeQuery& purge) const;
  // Approves a mass change, in which the server `writer` has deleted or rewritten many files. This
  // ends the writer's alarm on all members, which then apply the changes that they have held back.
  // Fails with Error::busy while this node is restoring files, because the approval would release
  // past versions that the restore still needs.
  Status approve(FolderId folder, const NodeId& writer, Now now);
  HistorySummary history_summary(FolderId folder) const;

  // Returns the table of unanswered requests to peers, so that the daemon can send requests of its
  // own. The handler of an answer may run inside step().
  core::Requests& requests(Now now);
  // Says whether the path is synced, and if not, why. Does not look at the disk, and changes
  // nothing. `on_disk` is what the caller has found at the path. It is needed to match the ignore
  // rules if the index does not know the path.
  PathView explain(FolderId folder, const std::string& path, Kind on_disk, Now now);
  // Returns the paths that were unreadable or unsupported at their last read, and the directories
  // that a scan has failed to list. Some may be gone or readable by now, so the caller should
  // check.
  std::vector<std::string> unread_paths(FolderId folder) const;
  // Returns at most `limit` paths whose change is deliberately not applied or not published, for
  // example because of the folder's mode. The paths are in preorder.
  std::vector<HeldView> held(FolderId folder, std::size_t limit) const;
  // Discards the local changes at and below `path` ("": everywhere) in a receive-only folder.
  // Error::not_found: there are none. Among many held paths, that goes unnoticed.
  Status revert(FolderId folder, const std::string& path, Now now);

  // Reports whether `syncline verify` has found the bytes of `known` in the file. A damaged file is
  // listed as a problem until it is repaired. If `known` has no fingerprint, the report is about
  // the stored loser of a conflict at the path, and not about the visible file.
  void note_verified(FolderId folder, const std::string& path, const DiskState& known,
                     bool is_intact, Now now);
  // Fetches a file again whose state is still `known`, but whose bytes hash to `found` (bit rot).
  // Error::refused: the path has changed meanwhile.
  Status repair(FolderId folder, const std::string& path, const DiskState& known,
                const Hash128& found, Now now);
  // Begins to compare the live versions of this node's folders with those of the connected members.
  void start_comparison(Now now);
  // Returns the outcome so far. The caller needs a timeout, because a hostile member can keep the
  // result at ComparisonResult::comparing for ever.
  ComparisonResult comparison_result(const NodeId& member) const;
  // Sets the file's user and group again to those of its version. Returns false if the path is
  // being changed.
  bool reapply_owner(FolderId folder, const std::string& path, Now now);

  // Waits until enough members have the version that is on this disk. Returns an id; WaitOver
  // follows. Error::not_found: no such path. refused: it is not published. full: too many waits.
  // With WaitGoal::catches_up, `path` may be empty, and then `folder` may be 0 for all folders.
  // Such a wait ends when this disk shows all that the connected members had finished writing.
  // A wait for a directory, or with WaitGoal::whole_folder, covers all closed files below it.
  Result<std::uint64_t> start_wait(FolderId folder, const std::string& path, const WaitGoal& goal,
                                   Now now);
  WaitView wait_state(std::uint64_t wait) const;
  // Frees a wait, whether it is over or not.
  void end_wait(std::uint64_t wait);

  // Fetch on miss: looks for a path on this disk and at the other `joined` members, and fetches it
  // before anything else. Returns an id, which concurrent calls for one path may share. FindOver
  // follows within limits::find_timeout_ms. Error::full: too many finds are running.
  Result<std::uint64_t> start_find(FolderId folder, const std::string& path,
                                   std::vector<NodeId> joined, Now now);
  FindView find_state(std::uint64_t find) const;
  // Frees a find after its FindOver.
  void end_find(std::uint64_t find);

  // Starts a barrier for one web request (a *visit*): waits until this disk has the files that the
  // same client has written on other servers. See "Barriers" in PROTOCOL.md. Returns an id, which
  // need not be freed. BarrierOver follows within limits::barrier_short, or within
  // limits::barrier_long if the visit allows a long wait.
  std::uint64_t start_barrier(const Visit& visit, Now now);
  // Returns true if the visit needs no barrier, because its client has used no other server. The
  // call then causes effects only if the request is an upload, of which the peers are notified.
  bool pass_without_barrier(const Visit& visit, Now now);

  // Takes this node out of service until resume(), even across restarts. See DrainView for the
  // phases. A second call asks the members again whether they have all files. Error::refused: there
  // is no other member.
  //
  // `for_good` means that this node's copy will be discarded. The node then no longer counts as a
  // copy for waits and for the drains of other nodes, and it hands its past versions over. On an
  // ephemeral node, such a drain does not survive a restart.
  Status drain(Now now, bool for_good = false);
  void resume(Now now);
  DrainView drain_view() const;
  // If `wanted`, asks the members to confirm that they have everything published so far, as a drain
  // does, but keeps the node in service. DrainView::have then lists those that have confirmed. A
  // call with false stops asking.
  void want_copies(Now now, bool wanted);

  // Takes this node out of service for the rest of its run, and begins the *hand-over*: the peers
  // are asked to confirm that they have the files of this node's users. `has_balancer` says that a
  // load balancer sends requests here, even if no barrier has reported any.
  void prepare_stop(Now now, bool has_balancer = false);
  // Hands over once more, with the files that have been closed since. Call after prepare_stop().
  void repeat_hand_over(Now now);
  // Returns the connected members in service that have not confirmed that hand-over yet.
  std::vector<NodeId> awaited_for_stop() const;

  // Declares this node's copy complete (*fully synced*), whatever files it has. Does nothing while
  // a peer is connected from which the node can get the cluster's files.
  void bootstrap(Now now);
  // Suspends ReplicaOptions::bootstraps while `held` is true. For times in which the node cannot
  // find out which other members exist.
  void hold_bootstrap(bool held);
  const NodeRole& role() const;

  const Readiness& readiness() const;  // as of the last step
  // The state and the reason that would hold if this node had no other folder.
  Readiness readiness_of(FolderId folder) const;
  std::vector<PeerView> peers() const;
  // Returns how many log entries a disconnected member is behind this node. Nullopt if it has not
  // been connected since this node started.
  std::optional<std::uint64_t> behind_of_absent(const NodeId& node) const;
  // Returns how much of each log a member is known to have, or had when it was last connected. Null
  // if that is unknown, as after a restart of this node. Valid until the next step.
  const VersionVector* held_by(const NodeId& node) const;
  std::vector<TransferView> transfers() const;
  std::vector<ProblemView> problems() const;
  // Returns why the folder is not synced, or "".
  std::string folder_stopped(FolderId folder) const;
  // True if nothing but the periodic exchange of status with the peers is left to do.
  bool idle() const;
  // Returns the node of which `actor` is one run, or the zero id for an unknown actor.
  NodeId node_of(const ActorId& actor) const;
  // Returns the name under which the node has written its versions, or "". The name is still known
  // after the node has left the cluster.
  std::string name_of(const NodeId& node) const;
  // Returns the node that wrote the record, or zero if no signature proves it. Use this before
  // showing a writer's name, because a hostile member can forge records that are not live, such as
  // the loser of a conflict.
  NodeId writer_of(const Record& record) const;

  // For tests only, because it visits all work in progress: adds the broken invariants of the
  // core's classes to `report`. Call it directly after step().
  void check_invariants(InvariantReport& report) const;

 private:
  class Dispatcher;
  Dispatcher& at(Now now);

  std::unique_ptr<Dispatcher> core_;
};

}  // namespace syncline
