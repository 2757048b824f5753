#pragma once
#include <map>
#include <set>
#include <unordered_map>

#include "node/replica/api/views.h"
#include "node/replica/base/env.h"
#include "node/replica/base/pending_read.h"

namespace syncline::core {

// Decides what happens next to each path of one folder. Every *read* (a job that examines a path
// for local changes) and every *apply* (a job that brings a version to the disk) starts here.
//
// The rule: a job *claims* (locks) its path, and no two claims overlap. A job also claims all paths
// below its own, unless the path is a known directory that is expected to stay. So the index learns
// of the disk in the order in which things happened, and no result is ever out of date because of
// the node's own work. The application can still write at any moment; its event then marks the path
// for another read, and Folder::apply() checks that the file it replaces is the expected one.
//
// A job that finds older claims below its path takes its claim all the same, and starts when those
// have ended. Nothing new starts below it meanwhile, so that a busy directory cannot starve it.
//
// The table holds only paths that have work to do. An apply claims its path only for its disk job,
// not while it fetches bytes or waits for a sync. Most calls cost O(depth * log(paths)).
class PathTable {
 public:
  enum class Step : std::uint8_t { idle, reading, publishing, applying };
  // How a read has ended.
  enum class ReadEnd : std::uint8_t {
    done,
    busy,       // the file has a writer: the read is repeated after a back-off
    outdated,   // the file changed before it could be published: the read is repeated at once
    stale,      // the result may be stale: the read is repeated as if it had not begun
    discarded,  // the folder is not in service; a scan will make up for the read
  };
  // What has to happen before a local change is published, and flush() no longer waits for it.
  enum class ChangeKind : std::uint8_t {
    read,  // a read of the path
    // A read of a file that has appeared without being closed, as a hard link does. The change is
    // dropped if on_written() shows that it is an ordinary file that is still being written.
    link,
    scan,  // a scan of the directory
  };

  PathTable(Env& env, FolderId folder);

  // ---- Paths that have to be read

  // Call before each batch of the watcher's events. It dates the reads and changes that the batch
  // brings.
  void begin_report(ClockReading at) { last_report_ = {at.logical, at.logical, at.wall_ms}; }
  // Queues a read of `read.request.path`, or merges it into the path's waiting read. A read that is
  // running already does not count, because it may have missed the change.
  void mark(PendingRead read);
  // Queues a read that hashes the file in any case, because the index may be wrong about it.
  void mark(const std::string& path, ReadCause cause = ReadCause::retry);
  // Returns null if no read of the path waits. Valid until the table changes.
  const PendingRead* waiting(std::string_view path) const;
  // Returns how many reported deletions wait for their reads in the path's group of deletions.
  std::size_t deletions_beside(std::string_view path) const;
  // Returns the first access rule in `directory` that has a read for which `test` is true, or "".
  std::string find_rule_read_in(std::string_view directory,
                                const std::function<bool(const PendingRead&)>& test) const;
  // Returns the reads at and below a path that wait or are running. Valid until the table changes.
  std::vector<const PendingRead*> reads_below(const std::string& directory) const;
  // Returns the paths at and below `directory` that a job has claimed.
  std::vector<std::string> claimed_below(const std::string& directory) const;
  // True if a job that began before `ticket` (a sequence number of changes) has claimed a path at
  // or below `directory`.
  bool has_claims_before(const std::string& directory, ChangeTicket ticket) const;
  // Drops the waiting read of a path that a scan will cover, unless somebody waits for its result.
  void leave_to_scan(const std::string& path);
  // Lowers the path's waiting read to bulk priority, because the peers cannot keep up.
  void pace(const std::string& path);
  // Goes on replacing the reads of a full table by a scan.
  void tick();
  // Orders a scan. Changes that add_change() has registered for `directory` end with that scan.
  void order_scan(const std::string& directory, const std::string& moved_from);
  void on(const ScansChanged& event);
  // True if a scan of `path`, or of a directory above it, has been ordered and has not ended. A
  // scan of the whole folder does not count.
  bool is_being_scanned(std::string_view path) const;
  // True if a scan or the removal of a directory may still find deletions at or below `directory`.
  bool may_find_deletions(const std::string& directory) const;

  // ---- Reads

  // Returns the first due read of this priority that no claim blocks. If a new directory above it
  // has not been read yet, returns that directory's read instead. For the old name of a renamed
  // file, it may return the read of the new name. Each pass over the queue begins with a new
  // `cursor`. The result is null if there is no such read, and is valid until the table changes.
  struct Cursor;
  const PendingRead* next_read(Priority priority, Cursor& cursor) const;
  // Claims the path of a read that next_read() has returned. Returns false if the job has to wait
  // for a PathUnblocked event.
  [[nodiscard]] bool begin_read(const std::string& path, Priority priority);
  // Returns the read that has claimed the path, or null. Its ReadRequest::moved_from is set only if
  // the index has the old name on disk and not the new one. The read has then claimed both names.
  const PendingRead* read_at(const std::string& path) const;
  // Returns when the watcher reported what the path's running read has found. The report may be of
  // a directory above it, because the files in a renamed directory get no events of their own.
  ReportTime report_time(const std::string& path) const;
  // Keeps the claim after the read, while a worker computes the delta that is sent with the change.
  void begin_publishing(const std::string& path);
  // The same for a directory that is gone, while the deletions of its entries are published. So
  // flushes wait for the last of them, and no job changes a path below the directory meanwhile.
  void begin_removing(const std::string& path);
  // Ends the claim. Returns true if a closed file was found open again, and flush() has given up
  // waiting for its change.
  bool end_read(const Observation& seen, ReadEnd end);
  // Ends the claim of a read whose result must not be published before `due_ms`, and queues the
  // read again for then. That may take a minute, so neither web requests nor scans wait for it.
  void postpone_read(const std::string& path, std::uint64_t due_ms);
  // True if such a read at or below `path` is unfinished, and its ticket is at most `upto`.
  bool has_postponed_read(ChangeTicket upto, const std::string& path);
  // True if the running reads of this priority leave enough worker capacity to start `read`.
  bool has_capacity(Priority priority, const PendingRead& read) const;

  // ---- Applies

  // Claims the path, and the old name of a rename. Returns false if the job has to wait; call again
  // after the PathUnblocked event for `path`.
  [[nodiscard]] bool begin_apply(const std::string& path, const std::string& moved_from,
                                 bool keeps_directory);
  // Ends the claim of begin_apply(), if there is one.
  void end_apply(const std::string& path);

  // ---- Flushes
  //
  // A *change* is a closed file, a rename or a deletion that has not been published yet. A *flush*
  // waits until the changes up to a certain ticket (a sequence number) have been published.

  // Registers a change that flushes must wait for. Call it after mark(), or before order_scan().
  void add_change(const std::string& path, ChangeSize size, ChangeKind kind = ChangeKind::read);
  void on_written(const std::string& path);
  // Returns whether a flush still has to wait for changes up to the ticket, and makes their delayed
  // reads due. With a `path`, only the changes at, above and below it count.
  Obstacle::Kind flush(ClientRole role, ChangeTicket upto, const std::string& path);
  // A stricter flush(), which also covers changes of attributes, files that are open, and the
  // scans that this table has ordered. Returns true once nothing up to the ticket is left at, above
  // or below `directory` ("": anywhere).
  bool has_read_everything(ChangeTicket upto, const std::string& directory) const;
  // Makes the delayed reads at and below `directory` due. Call it once before the above.
  void expedite_below(const std::string& directory);
  // True while any scan runs, even a periodic one.
  bool is_scanning() const { return are_scans_running_; }

  // ---- Queries

  Step step_of(std::string_view path) const;
  // Returns why a change at the path has not been published yet; nullopt if there is no such
  // change.
  std::optional<PathReason> why_unread(const std::string& path) const;
  // True from a loss of events above the path until the scan that makes up for them has ended.
  bool may_have_lost_events(std::string_view path) const;
  bool is_publishing() const { return publishing_ > 0; }
  // True while a read, a scan or a closed file may lead to a new version.
  bool is_reading() const { return running_reads_ > 0 || are_scans_running_ || !changes_.empty(); }
  bool has_waiting_reads() const { return !waiting_.empty(); }
  // Returns the number of reads that scans have asked for, and that have not ended. The removal of
  // a directory counts as a full backlog, which makes scans pause. They would find the rest of its
  // entries missing, and might stop the folder for that.
  std::size_t scan_backlog() const;
  // Returns the size of the files that those reads will probably hash. Visits every waiting read.
  std::uint64_t scan_backlog_bytes() const;
  // Returns a few of the paths whose file has been open, or whose read has been due, since
  // `before_ms` or longer.
  std::vector<LongWait> long_waits(std::uint64_t before_ms) const;
  // Returns a few of the paths whose job has not ended since `before_ms`, or whose turn does not
  // come although nothing is in the way. Jobs on large files get more time. Costs O(claims).
  std::vector<LongWait> stalls(std::uint64_t before_ms) const;
  // Returns when the next read becomes due. Reads that were due at the last tick do not count: they
  // are blocked, and are tried again when some job ends.
  std::uint64_t next_tick_ms() const;

  void check_invariants(InvariantReport& report) const;

 private:
  // The position of a waiting read in `queue_`.
  struct Slot {
    Priority priority = Priority::awaited;
    std::uint64_t due_ms = 0;
    ChangeTicket ticket = 0;
    auto operator<=>(const Slot&) const = default;
  };
  // One job's exclusive right to a path. A rename has two claims. The one on the old name only
  // refers to the one on the new name, which has the job's state.
  struct Claim {
    Step step = Step::idle;
    std::string owner{};     // the job's path; for a rename, the new name
    std::string old_name{};  // the second path that a rename has claimed
    bool covers_subtree = false;
    bool has_begun = false;               // no older claim is left below, so the job may run
    bool is_removing = false;             // see begin_removing()
    std::vector<std::string> parked{};    // the paths of applies that wait for this claim's end
    std::unique_ptr<PendingRead> read{};  // set while reading and publishing
    ChangeTicket covers_upto = 0;         // the latest ticket at the time of the claim
    std::uint64_t since_ms = 0;
  };
  struct Change {
    ChangeKind kind = ChangeKind::read;
    ReportTime reported{};
    unsigned failed_reads = 0;
  };
  using Waiting = std::map<std::string, PendingRead, std::less<>>;
  using ClaimsByPath = std::map<std::string, Claim, std::less<>>;

  static Slot slot_of(const PendingRead& read);
  Kind known_kind(std::string_view path) const;
  bool is_deletion(const PendingRead& read) const;
  std::string group_of(char kind, std::string_view path) const;
  void enqueue(PendingRead& read);
  void dequeue(PendingRead& read);
  PendingRead take(Waiting::iterator at);
  void put_back(PendingRead read);
  void collapse();
  void expedite(std::string_view path);
  const PendingRead& first_new_directory(const PendingRead& read) const;
  const PendingRead* read_of_new_name(const PendingRead& read) const;
  const PendingRead* read_of_moved_child(const PendingRead& read) const;
  std::string_view usable_old_name(const ReadRequest& request) const;
  bool end_changes(const std::string& path, ChangeTicket upto, ReadEnd end);

  const std::string* blocker_of(std::string_view path, std::string_view old_name) const;
  bool has_older_claims_below(const Claim& claim) const;
  Claim& claim(Step step, const std::string& path, std::string_view old_name, bool covers_subtree);
  std::vector<LongWait> stalled_jobs(std::uint64_t before_ms) const;
  std::uint64_t load_of(const ReadRequest& request) const;
  PendingRead release_read(const std::string& path);
  void release(const std::string& path);
  void release_one(const std::string& path);

  void check_waiting_reads(const InvariantCheck& expect) const;
  void check_claims(const InvariantCheck& expect) const;
  void check_counters(const InvariantCheck& expect) const;
  void check_changes(const InvariantCheck& expect) const;

  Env& env_;
  const FolderId folder_;
  const QueueLimits& limits_;

  // At most one read waits for each path. The next three fields are indexes of these reads, and
  // enqueue() and dequeue() keep them in step.
  Waiting waiting_;
  std::map<Slot, const PendingRead*> queue_;  // every waiting read, in the order of starting
  std::unordered_map<std::string, std::size_t> groups_;  // waiting reads by PendingRead::group
  // The old and new names of unread renames.
  std::set<std::pair<std::string, std::string>> renames_;
  ClaimsByPath claims_;  // bounded by the limit on the Applier's tasks and by has_capacity()
  // The total cost of the running reads; see has_capacity().
  std::map<Priority, std::uint64_t> load_;
  ChangeQueue<Change> changes_;
  ReportTime last_report_;
  // The ordered scans that have not ended, by directory.
  std::map<std::string, ChangeTicket> scans_;
  std::set<std::string> postponed_;  // see postpone_read(); some may have lost their read
  std::size_t running_reads_ = 0, publishing_ = 0, removing_ = 0, scan_backlog_ = 0;
  std::map<Priority, std::uint64_t> read_ended_ms_;  // when each priority last made progress
  bool are_scans_running_ = false;
  std::optional<std::string> collapsed_upto_;  // set during a collapse(): the last path visited
};

struct PathTable::Cursor {
  std::optional<Slot> after;
  std::size_t passed_over = 0;
};

}  // namespace syncline::core
