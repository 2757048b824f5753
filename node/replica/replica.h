#pragma once
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/replica/api/events.h"
#include "node/replica/api/history.h"
#include "node/replica/api/options.h"
#include "node/replica/api/views.h"
#include "protocol/error.h"

namespace syncline {

namespace core {
class PathTable;
class Requests;
}  // namespace core

// The deterministic core of a node. An event and the time go in, the index changes, and effects
// come out. The replica has no I/O, no clock and no thread; all calls come from one thread. Its
// parts are listed in dispatcher.h.
//
// The effects of a request come out of the next step(), so the caller sends a Tick after it.
class Replica {
 public:
  // `index` must outlive the replica.
  Replica(Index& index, ReplicaOptions options);
  ~Replica();

  // Handles one event. The caller commits the index before it carries out the effects. `more`:
  // another step follows before that commit, so timers and outgoing versions wait for it.
  std::vector<Effect> step(const Event& event, Now now, bool more = false);
  // Reports the result of Index::commit(). A Durable event must follow every FlushIndex effect,
  // even if the batch is durable already.
  void committed(std::uint64_t batch);
  // Returns the monotonic time by which the next Tick is due.
  std::uint64_t next_tick_ms() const;

  // Back-pressure: true while messages with contents should stay unread, because the disk is busy.
  bool is_full() const;

  // Has a path read and hashed, whether or not the watcher has reported it. `done`, if any, is
  // called inside a later step, once the index has the result. It gets false if the file could not
  // be read, for example because it is being written. It is dropped if the folder is removed.
  void read_path(FolderId folder, const std::string& path, std::function<void(bool)> done, Now now);
  // Returns null if this node does not have the folder. Valid until the folder is removed.
  const core::PathTable* path_table(FolderId folder) const;
  // Returns a few of the paths that have been open or due for at least `age_ms`.
  std::vector<LongWait> long_waits(FolderId folder, std::uint64_t now_ms,
                                   std::uint64_t age_ms) const;
  // See Debouncer::growing_file().
  std::string growing_file(FolderId folder) const;

  // Begins to sync a folder. The index must have nothing of it on disk: see forget_disk().
  void add_folder(FolderId folder, const FolderSettings& settings, Now now);
  // Changes how much of its past a folder keeps, from the next Tick on.
  void set_history(FolderId folder, const HistoryPolicy& policy, Now now);
  // A disposable folder keeps no conflicts, and forgets deleted files after an hour. Call it also
  // for folders that only other nodes have: every index holds their records.
  void set_disposable(FolderId folder, bool disposable, Now now);
  bool is_disposable(FolderId folder) const;
  // Returns the path as a message may show it: see protocol/hidden_name.h.
  std::string shown(FolderId folder, const std::string& path) const;
  // Stops syncing a folder. Its records stay, and are still passed on.
  void remove_folder(FolderId folder, Now now);
  // True while jobs may change the folder.
  bool is_busy(FolderId folder) const;
  // Makes the index forget what is on disk, for one page of paths after `after` ("" begins).
  // Returns the last of these paths, or "" at the end.
  std::string forget_disk(FolderId folder, const std::string& after);
  // Like forget_disk(), for one path of a stopped folder. If `found` is present, the index takes it
  // for a placeholder. Either way the live version is applied again.
  void disown(FolderId folder, const std::string& path, const DiskState& found);

  // Sets a value of the cluster's own folder, such as "members/<hex>". Nullopt deletes it.
  void put_value(const std::string& path, const std::optional<Bytes>& value, Now now);
  // Returns the values below the directory `prefix`, by path.
  std::map<std::string, Bytes> values(const std::string& prefix) const;
  // Names the verified members. From then on the records of "members/" add nobody by themselves.
  // The `absent` ones are not among `members`: nothing waits for them, but they may come back.
  // The `ephemeral` ones and the `archives` are part of no quorum.
  void set_members(std::vector<NodeId> members, std::vector<NodeId> absent = {},
                   std::vector<NodeId> ephemeral = {}, std::vector<NodeId> archives = {});
  // Says why the cluster does not count this node, which then serves nobody. "" ends that.
  void set_exclusion(std::string why);
  // Returns some of the paths whose bytes this node lacks, and whose version `writer` wrote.
  std::vector<std::string> awaited_from(const NodeId& writer, std::size_t limit) const;
  // Reports that a member has refused a link; `why` is a line for `status`. While no other member
  // is linked, this node is then not ready, and its waits fail. `mutual`: the two would refuse each
  // other. A node that is in service then stays there, or both would go.
  void refused_by(const NodeId& member, std::string why, bool mutual);

  // Resolves a conflict. Error::not_found: there is no such open conflict.
  Status drop_conflict(FolderId folder, const std::string& path, const Dot& loser, Now now);
  // Also makes the loser the live version of `as`, or of `path` if `as` is empty. Error::invalid:
  // a bad path. Error::refused: the target is taken or ignored, or the folder only receives.
  Status restore_conflict(FolderId folder, const std::string& path, const Dot& loser,
                          const std::string& as, Now now);
  // Fetches a conflict's bytes again, which were found missing or damaged.
  void refetch_kept(FolderId folder, const Hash128& content);

  // Lists or restores past versions, with the help of all members. Returns an id. An order that
  // writes goes on after a restart. Error::busy: another one is writing. Error::refused: the folder
  // is stopped, or only receives. Error::full: too many are running.
  Result<std::uint64_t> start_history(HistoryOrder order, Now now);
  // Valid until the next call. Null once later orders have pushed out a finished one.
  const HistoryView* history_state(std::uint64_t id) const;
  // Empties the lists of paths in history_state(). A run that waits for that goes on at a Tick.
  void take_history_lines(std::uint64_t id);
  // Erases the past versions and conflicts at and below `path` ("": everywhere) on all members,
  // except on other archives.
  Status purge_history(FolderId folder, const std::string& path, Now now);
  // Ends the writer's alarm on all members, which then apply what they have held. Refuses while
  // this node restores: the files that the run has not reached yet would be released.
  Status approve(FolderId folder, const NodeId& writer, Now now);
  HistorySummary history_summary(FolderId folder) const;

  // The table of open questions, for those that the daemon asks. A handler may run inside step().
  core::Requests& requests(Now now);
  // Says why the path is as it is, as far as reads have told. Changes nothing. `on_disk` is the
  // kind of a path that the index does not know.
  PathView explain(FolderId folder, const std::string& path, Kind on_disk, Now now);
  // Returns the paths that gave no version at their last read, and the directories that a scan has
  // failed to list. Some may be gone or readable by now: ask the disk.
  std::vector<std::string> unread_paths(FolderId folder) const;
  // Returns at most `limit` held paths, in preorder.
  std::vector<HeldView> held(FolderId folder, std::size_t limit) const;
  // Discards the local changes at and below `path` ("": everywhere) in a receive-only folder.
  // Returns their number. Error::not_found: there are none.
  Result<std::size_t> revert(FolderId folder, const std::string& path, Now now);

  // Reports whether a file still has the bytes of `known`. A damaged file is a problem until it is
  // repaired. Without a fingerprint, `known` is the kept loser of a conflict at the path.
  void note_verified(FolderId folder, const std::string& path, const DiskState& known,
                     bool is_intact, Now now);
  // Fetches a file again whose state is still `known`, but whose bytes hash to `found` (bit rot).
  // Error::refused: the path has changed meanwhile.
  Status repair(FolderId folder, const std::string& path, const DiskState& known,
                const Hash128& found, Now now);
  // Begins to compare the live versions of this node's folders with those of the linked members.
  void start_comparison(Now now);
  // Returns the outcome so far. A hostile member can stay ComparisonResult::comparing for ever.
  ComparisonResult comparison_result(const NodeId& member) const;
  // Applies the owner of the path's version again. Returns false if the path is being changed.
  bool reapply_owner(FolderId folder, const std::string& path, Now now);

  // Waits until enough members have the version that is on this disk. Returns an id; WaitOver
  // follows. Error::not_found: no such path. refused: it is not published. full: too many waits.
  // With WaitGoal::catches_up, `path` may be empty, and then `folder` may be 0 for all folders.
  // Such a wait ends when this disk shows all that the linked members had finished writing.
  Result<std::uint64_t> start_wait(FolderId folder, const std::string& path, const WaitGoal& goal,
                                   Now now);
  WaitView wait_state(std::uint64_t wait) const;
  // Frees a wait, whether it is over or not.
  void end_wait(std::uint64_t wait);

  // Fetch on miss: looks for a path on this disk and at the other `joined` members, and fetches it
  // before anything else. Returns an id that readers may share. FindOver follows within
  // limits::find_timeout_ms. Error::full: too many finds.
  Result<std::uint64_t> start_find(FolderId folder, const std::string& path,
                                   std::vector<NodeId> joined, Now now);
  FindView find_state(std::uint64_t find) const;
  // Frees a find after its FindOver.
  void end_find(std::uint64_t find);

  // Waits until this disk shows what the visit's request must see: see "Barriers" in PROTOCOL.md.
  // Returns an id. BarrierOver follows within limits::barrier_short, or barrier_long if the
  // visit may wait long. Keeps nothing after that.
  std::uint64_t start_barrier(const Visit& visit, Now now);
  // Returns true if the visit needs no barrier, because its client has used no other server. Only
  // an upload has effects then.
  bool pass_without_barrier(const Visit& visit, Now now);

  // Takes this node out of service until resume(), across restarts. See DrainView for the phases.
  // A second call asks the members again. Error::refused: there is no other member.
  // `for_good`: its copy is about to go, so it does not count for others' drains and for waits.
  // It also hands its past versions over. On an ephemeral node such a drain ends with the process.
  Status drain(Now now, bool for_good = false);
  void resume(Now now);
  DrainView drain_view() const;
  // With true, asks the members anew as a drain does, but stays in service. DrainView::have then
  // names those that have all that is published by now. False ends the asking.
  void want_copies(Now now, bool wanted);

  // Takes this node out of service for the rest of its run, and hands its visitors over.
  // `has_balancer`: a balancer sends requests here, even if no barrier has reported any.
  void prepare_stop(Now now, bool has_balancer = false);
  // Hands over once more, with the files that have been closed since. Call after prepare_stop().
  void repeat_hand_over(Now now);
  // Returns the linked members in service that have not confirmed that hand-over yet.
  std::vector<NodeId> awaited_for_stop() const;

  // Makes this node fully synced with what it has. Does nothing while it can fill from a peer.
  void bootstrap(Now now);
  // While `held`, ReplicaOptions::bootstraps has no effect: the node cannot tell who else there is.
  void hold_bootstrap(bool held);
  const NodeRole& role() const;

  const Readiness& readiness() const;  // as of the last step
  std::vector<PeerView> peers() const;
  // Like PeerView::behind, for a member without a link. Nullopt if it has had none in this run.
  std::optional<std::uint64_t> behind_of_absent(const NodeId& node) const;
  std::vector<TransferView> transfers() const;
  std::vector<ProblemView> problems() const;
  // Returns why the folder is not synced, or "".
  std::string folder_stopped(FolderId folder) const;
  // True if nothing but periodic gossip is left to do.
  bool idle() const;
  // Returns zero for an unknown actor.
  NodeId node_of(const ActorId& actor) const;
  // Returns the name under which the node has written, or "". It outlasts the member's record.
  std::string name_of(const NodeId& node) const;
  // Returns the node that wrote the record, or zero if no signature proves it. Use this before
  // showing a name: members can invent records that are not live.
  NodeId writer_of(const Record& record) const;

 private:
  class Dispatcher;
  Dispatcher& at(Now now);

  std::unique_ptr<Dispatcher> core_;
};

}  // namespace syncline
