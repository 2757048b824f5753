#pragma once
#include <map>
#include <set>
#include <unordered_map>

#include "node/replica/api/views.h"
#include "node/replica/base/env.h"
#include "node/replica/base/pending_read.h"

namespace syncline::core {

// Decides what happens next to each path of one folder. Every read and every apply starts here.
//
// The rule: a job claims its path, and no two claims overlap. A job that may find or leave anything
// but the directory that the index knows also claims all paths below its own. So the index learns
// of the disk in the order in which things happened, and no result is ever out of date because of
// the node's own work. The application can still write at any moment; its event then marks the path
// for another read, and Folder::apply() checks what it displaces.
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
    unsure,     // the result does not count: the read is repeated as if it had not begun
    discarded,  // the folder is not in service; a scan will make up for the read
  };
  // What a flush waits for.
  enum class ChangeKind : std::uint8_t {
    read,
    link,  // the read of a new name without a close, until on_written() shows that it is open
    scan,
  };

  // If more than `paths_max` paths wait for a read, one scan of the folder replaces them.
  PathTable(Env& env, FolderId folder, std::size_t paths_max = limits::debounce_queue_paths);

  // ---- Paths that have to be read

  // Has `read.request.path` read. The read begins after this call.
  void mark(PendingRead read);
  // Has the path read because the index may be wrong about it. The file is hashed.
  void mark(const std::string& path, ReadCause cause = ReadCause::retry);
  // Returns null if no read of the path waits. Valid until the table changes.
  const PendingRead* waiting(std::string_view path) const;
  // Returns the reads at and below a path that wait or are running. Valid until the table changes.
  std::vector<const PendingRead*> reads_below(const std::string& directory) const;
  // Returns the paths at and below `directory` that a job has claimed.
  std::vector<std::string> claimed_below(const std::string& directory) const;
  // True if a job that began before the ticket has claimed a path at or below `directory`.
  bool has_claims_before(const std::string& directory, ChangeTicket ticket) const;
  // Drops the waiting read of a path that a scan will cover, unless somebody waits for its result.
  void leave_to_scan(const std::string& path);
  // Makes the path's waiting read part of a burst.
  void pace(const std::string& path);
  // Orders a scan. Flushes wait for it if they wait for a change at `directory`.
  void order_scan(const std::string& directory, const std::string& moved_from);
  void on(const ScansChanged& event);

  // ---- Reads

  // Returns the first due read of this priority that no claim is in the way of. If a new directory
  // above it has not been read yet, returns that directory's read instead. For the old name of a
  // renamed file, it may return the read of the new name. `cursor` must be empty for the first call
  // of a round. Null if there is none; valid until the table changes.
  struct Cursor;
  const PendingRead* next_read(Priority priority, Cursor& cursor) const;
  // Claims the path of a read that next_read() has returned. Returns false if the job has to wait
  // for a TurnCame event.
  [[nodiscard]] bool begin_read(const std::string& path, Priority priority);
  // Returns the read that has claimed the path, or null. ReadRequest::moved_from is empty unless
  // the index knows the old name, and not the new one. The old name is claimed, too.
  const PendingRead* read_at(const std::string& path) const;
  // Keeps the claim while the change that was read waits for its delta.
  void begin_publishing(const std::string& path);
  // Ends the claim. Returns true if flushes no longer wait for a change that could not be read.
  bool end_read(const Observation& seen, ReadEnd end);
  // True if the running reads of this priority leave a worker for `read`.
  bool has_capacity(Priority priority, const PendingRead& read) const;

  // ---- Applies

  // Claims the path, and the old name of a rename. Returns false if the job has to wait; call again
  // after the TurnCame event for `path`.
  [[nodiscard]] bool begin_apply(const std::string& path, const std::string& moved_from,
                                 bool keeps_directory);
  // Ends the claim of begin_apply(), if there is one.
  void end_apply(const std::string& path);

  // ---- Flushes. A *change* is a closed file, a rename or a deletion that is no version yet.

  // Call after mark(), or before order_scan().
  void add_change(const std::string& path, ChangeSize size, ChangeKind kind = ChangeKind::read);
  void on_written(const std::string& path);
  // Returns what keeps a flush from passing the changes up to a ticket, and ends their delays. With
  // a `path`, only the changes at, above and below it count.
  Obstacle::Kind flush(ClientRole role, ChangeTicket upto, const std::string& path);
  // The same for everything: attributes, files that are open, and scans.
  bool has_read_everything(ChangeTicket upto);

  // ---- Questions

  Step step_of(std::string_view path) const;
  // Returns why a change at the path is no version yet; nullopt if the table knows of none.
  std::optional<PathReason> why_unread(const std::string& path) const;
  bool is_publishing() const { return publishing_ > 0; }
  // True while a read, a scan or a closed file may lead to a new version.
  bool is_reading() const { return running_reads_ > 0 || are_scans_running_ || !changes_.empty(); }
  bool has_waiting_reads() const { return !waiting_.empty(); }
  // Returns the number of reads that scans have asked for, and that have not ended.
  std::size_t scan_backlog() const { return scan_backlog_; }
  // Returns a few of the paths that have been open or due since `before_ms`.
  std::vector<LongWait> long_waits(std::uint64_t before_ms) const;
  // Returns when the next read becomes due. A read that is due already waits for an event.
  std::uint64_t next_tick_ms() const;

 private:
  struct Slot {
    Priority priority = Priority::awaited;
    std::uint64_t due_ms = 0;
    ChangeTicket ticket = 0;
    auto operator<=>(const Slot&) const = default;
  };
  struct Claim {
    Step step = Step::idle;
    std::string owner{};     // the job's path; another one if this is the old name of a rename
    std::string old_name{};  // of a rename
    bool covers_subtree = false;
    bool has_begun = false;               // no older claim is left below it
    std::vector<std::string> parked{};    // applies that wait for its end
    std::unique_ptr<PendingRead> read{};  // while reading and publishing
    ChangeTicket covers_upto = 0;         // the last ticket before it
  };
  struct Change {
    ChangeKind kind = ChangeKind::read;
    unsigned failed_reads = 0;
  };
  using Waiting = std::map<std::string, PendingRead, std::less<>>;
  using Claims = std::map<std::string, Claim, std::less<>>;

  static Slot slot_of(const PendingRead& read) { return {read.priority, read.due_ms, read.ticket}; }
  Kind known_kind(std::string_view path) const;
  void enqueue(PendingRead& read);
  void dequeue(PendingRead& read);
  PendingRead take(Waiting::iterator at);
  void put_back(PendingRead read);
  void collapse();
  void expedite(std::string_view path);
  const PendingRead& first_new_directory(const PendingRead& read) const;
  const PendingRead* read_of_new_name(const PendingRead& read) const;
  std::string_view usable_old_name(const ReadRequest& request) const;
  bool end_changes(const std::string& path, ChangeTicket upto, ReadEnd end);

  const std::string* blocker_of(std::string_view path, std::string_view old_name) const;
  bool has_older_claims_below(const Claim& claim) const;
  Claim& claim(Step step, const std::string& path, std::string_view old_name, bool covers_subtree);
  void release(const std::string& path);
  void release_one(const std::string& path);

  Env& env_;
  const FolderId folder_;
  const std::size_t paths_max_;

  Waiting waiting_;
  std::map<Slot, const PendingRead*> queue_;               // all of `waiting_`
  std::unordered_map<std::string, std::size_t> flows_;     // how many of them each flow has
  std::set<std::pair<std::string, std::string>> renames_;  // among them: old and new name
  Claims claims_;                                          // bounded by tasks and has_capacity()
  std::map<Priority, std::uint64_t> load_;                 // see has_capacity()
  ChangeQueue<Change> changes_;
  std::map<std::string, ChangeTicket> scans_;  // ordered, and not known to have ended
  std::size_t running_reads_ = 0, publishing_ = 0, scan_backlog_ = 0;
  ChangeTicket expedited_upto_ = 0;
  bool are_scans_running_ = false;
};

struct PathTable::Cursor {
  std::optional<Slot> after;
  std::size_t passed_over = 0;
};

}  // namespace syncline::core
