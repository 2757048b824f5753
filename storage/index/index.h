#pragma once
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "protocol/delta/signature.h"
#include "protocol/record.h"
#include "storage/disk/disk_state.h"
#include "storage/kv/kv.h"

namespace syncline {

class IndexView;

// The version that this node's disk has at a path.
struct OnDisk {
  DiskState state;
  // Zero if the entry belongs to no version, such as a directory whose own record has not arrived
  // yet.
  Dot dot;
  VersionVector context;
  Hlc hlc;
  std::optional<Revision> revision{};
  bool operator==(const OnDisk&) const = default;
};

// Why this node deliberately leaves a path different from its *live* version, the one that wins
// among all known versions. Such a path is *held*.
enum class Held : std::uint8_t {
  no = 0,
  // An ignore rule matches.
  ignored = 1,
  // Another node changed the path, but this folder is send-only, or an alarm is open because that
  // node has deleted or rewritten many files.
  unapplied = 2,
  // The path was changed or removed here, and this folder is receive-only. `disk` has a zero
  // version ID (`dot`), and its `context` (the versions that it supersedes) includes the version
  // that was there before.
  unpublished = 3,
  // The directory was removed elsewhere, but contains a held path. Or the path is an access rule
  // that was removed with its directory, and that directory is still here.
  kept = 4,
};

// All that a node knows about one path.
struct PathEntry {
  std::optional<Record> live{};  // the version that wins among all known ones
  std::optional<OnDisk> disk{};  // nullopt if this node has nothing at the path
  Held held = Held::no;
  bool operator==(const PathEntry&) const = default;
  // True if the live version is still to be written to the disk. Such a path is *pending*.
  bool pending() const { return held == Held::no && behind(); }
  // True if the disk does not have the live version. Always false in kClusterFolder, which has no
  // files.
  bool behind() const;
};

using LogItem = std::variant<Record, Conflict>;
// One entry of the log of an *actor* (one run of a node), with its sequence number.
struct LogEntry {
  std::uint64_t seq = 0;
  LogItem item;
};

// The totals of one folder. The index updates them with every change.
struct IndexCounts {
  std::uint64_t files = 0, bytes = 0;  // live files and their total size
  std::uint64_t directories = 0, symlinks = 0, tombstones = 0;
  std::uint64_t pending = 0;  // paths whose live version is not on disk yet
  std::uint64_t open_conflicts = 0;
  std::uint64_t unapplied = 0, unpublished = 0;  // paths held for these reasons
  std::uint64_t pending_bytes = 0;               // the size of the pending files
  bool operator==(const IndexCounts&) const = default;
};

// Is notified of each change of an Index as it is made. Only before_commit() may call the index.
class IndexListener {
 public:
  virtual void on_entry(FolderId folder, std::string_view path, const PathEntry& was,
                        const PathEntry& is) = 0;
  virtual void on_new_conflict(const Conflict&) {}
  virtual void on_conflict_stored(const Conflict&) {}  // new or not, open or resolved
  virtual void before_commit() {}

 protected:
  ~IndexListener() = default;
};

// The node's persistent state: records, logs, version vector, disk states, conflicts and block
// signatures for deltas. Changes accumulate until commit() writes them as one atomic batch, but
// reads see them at once. Use it from one thread; other threads use IndexReader.
//
// Methods that list paths return them in preorder, start after the path `after` ("" for the
// beginning), and return at most `limit` items.
class Index {
 public:
  static constexpr std::uint32_t schema_version = 4;
  // Fails with Error::invalid for a corrupt index, and with Error::unsupported for one with another
  // schema version. `kv` must outlive the Index.
  static Result<std::unique_ptr<Index>> open(Kv& kv);
  ~Index();
  // The index must not be changed once the listener is destroyed.
  void add_listener(IndexListener& listener);

  std::optional<PathEntry> get(FolderId folder, std::string_view path) const;
  // Like get() without the copy. The pointer is null, or valid until the next call of any method.
  const PathEntry* peek(FolderId folder, std::string_view path) const;
  // Stores the entry and updates the log, the table of paths by content hash, the pending list and
  // the counts. `folder` and `path` must be those of entry.live. An entry without `live` and `disk`
  // is erased.
  void put(FolderId folder, std::string_view path, const PathEntry& entry);
  void erase(FolderId folder, std::string_view path);

  std::optional<Conflict> conflict(FolderId folder, std::string_view path, const Dot& loser) const;
  // Stores the conflict. Its previous state leaves the logs, and the new one is logged as
  // entry.dot.
  void put_conflict(const Conflict& entry);
  // Returns the open conflicts first.
  std::vector<Conflict> conflicts(FolderId folder, bool include_resolved, std::size_t limit) const;
  // Returns a page of the open conflicts, after that of `path` and `loser`. "" is the beginning.
  std::vector<Conflict> open_conflicts_after(FolderId folder, std::string_view path,
                                             const Dot& loser, std::size_t limit) const;
  // Returns both open and resolved conflicts. A path can have very many resolved ones, so do not
  // call this for every write.
  std::vector<Conflict> conflicts_of(FolderId folder, std::string_view path) const;
  std::vector<Conflict> open_conflicts_of(FolderId folder, std::string_view path) const;
  // Returns up to `limit` resolved conflicts of the path, ordered by their losers' dots. The list
  // begins at `first`, and continues with the lowest dot after the highest.
  std::vector<Conflict> resolved_conflicts_of(FolderId folder, std::string_view path,
                                              const Dot& first, std::size_t limit) const;
  // Returns a page of the conflicts at and below `path` ("": all), first the open and then the
  // resolved ones. Advances `cursor`, which is empty before the first page and after the last. For
  // a very long path, the page may include conflicts from outside the subtree.
  std::vector<Conflict> conflicts_below(FolderId folder, std::string_view path, Bytes& cursor,
                                        std::size_t limit) const;
  // Erases a stored conflict, which must be resolved, together with its log entry.
  void erase_conflict(const Conflict& entry);
  // True if the losing version of an open conflict has this content.
  bool conflict_needs(const Hash128& content) const;
  // True if a pending version has this content, and a restore from the history has written that
  // version.
  bool restore_needs(FolderId folder, const Hash128& content) const;

  // Returns the version vector, which says how far this node has each actor's log without gaps.
  const VersionVector& vector() const;
  void advance(const ActorId& actor, std::uint64_t seq);
  void advance(const VersionVector& positions);  // advances many logs at once, in linear time
  // Returns the current log entries of `actor` with seq > after, ascending. `max_bytes` is
  // approximate.
  std::vector<LogEntry> log(const ActorId& actor, std::uint64_t after, std::size_t max_entries,
                            std::size_t max_bytes) const;

  // True if a path below `directory` has a live version other than a tombstone.
  bool has_live_child(FolderId folder, std::string_view directory) const;
  // Returns the paths of the entries in `directory` that spell web.config in some way, sorted. The
  // directory's path must leave room for that name within kPathHeadBytes.
  std::vector<std::string> web_configs_in(FolderId folder, std::string_view directory) const;
  // Returns false if certainly no path below `directory` is on the disk. For a very long directory,
  // that is much cheaper to ask than below().
  bool may_have_on_disk_below(FolderId folder, std::string_view directory) const;
  // Lists the entries below `directory`; "" is the root.
  std::vector<std::pair<std::string, PathEntry>> below(FolderId folder, std::string_view directory,
                                                       std::string_view after,
                                                       std::size_t limit) const;
  std::vector<std::string> pending(FolderId folder, std::string_view after,
                                   std::size_t limit) const;
  // Lists the paths that are Held::unapplied or Held::unpublished.
  std::vector<std::string> held(FolderId folder, std::string_view after, std::size_t limit) const;
  // Lists the non-empty files on disk that have this content.
  std::vector<std::string> paths_with(FolderId folder, const Hash128& content,
                                      std::size_t limit) const;

  // True if this is the first run of the node since a power loss.
  bool after_power_loss() const;
  // Call this when the node starts. After a power loss, it puts each folder into *recovery*, which
  // means that its next scan must expect partly written files, and files that the index has
  // forgotten.
  void begin_recovery(const std::vector<FolderId>& folders);
  // Puts one folder into recovery, because its files are newer than this index.
  void begin_recovery_of(FolderId folder);
  // Returns the version vector from when the folder's recovery began, or nullopt if it is not in
  // recovery.
  std::optional<VersionVector> recovery(FolderId folder) const;
  bool is_recovering(FolderId folder) const { return recovery(folder).has_value(); }
  void end_recovery(FolderId folder);
  // True if the index had recorded the path as deleted and gone from the disk, but the power loss
  // before this run has undone that. False proves nothing, because the evidence is not synced.
  bool has_lost_deletion(FolderId folder, std::string_view path) const;
  // True if the folder's files are older than this index, as after restoring a backup, and have not
  // been scanned yet. What that scan finds loses against the cluster's versions.
  bool is_old_copy(FolderId folder) const;
  void set_old_copy(FolderId folder, bool is_old);

  // Returns the block signature from which deltas against these contents are made, or null.
  std::shared_ptr<const Signature> signature(const Hash128& content) const;
  // Skips a signature above limits::kept_signature_bytes.
  void put_signature(const Hash128& content, const Signature& signature);
  void drop_signature(const Hash128& content);

  // Access to small named values, in which other parts save their state. FORMAT.md lists them.
  std::optional<Bytes> meta(std::string_view name) const;
  // Like meta(), but ignores uncommitted changes, which would be lost if the process were killed
  // now.
  std::optional<Bytes> committed_meta(std::string_view name) const;
  void put_meta(std::string_view name, BytesView value);
  void drop_meta(std::string_view name);
  // Returns the values whose names begin with `prefix`, ascending.
  std::vector<std::pair<std::string, Bytes>> metas(std::string_view prefix) const;

  IndexCounts counts(FolderId folder) const;
  // Writes the batch and returns its number (Kv::applied). After an error nothing is stored, and
  // the call can be repeated. Error::invalid is final: a read has found corruption.
  Result<std::uint64_t> commit();
  // Returns an upper bound of the size of the values that the next commit will write.
  std::size_t uncommitted_bytes() const;

 private:
  struct Impl;
  explicit Index(std::unique_ptr<Impl> impl);
  void write_schema();
  friend class HistoryTable;
  IndexView view() const;
  void set_raw(const Bytes& key, std::optional<Bytes> value);  // nullopt erases
  std::unique_ptr<Impl> impl_;
};

// Reads the committed index from any thread. below() is not a snapshot: for a path that is deleted
// or recreated meanwhile, it may return the older state or nothing.
class IndexReader {
 public:
  explicit IndexReader(Kv& kv) : kv_(kv) {}
  std::optional<PathEntry> get(FolderId folder, std::string_view path) const;
  std::vector<std::pair<std::string, PathEntry>> below(FolderId folder, std::string_view directory,
                                                       std::string_view after,
                                                       std::size_t limit) const;

 private:
  Kv& kv_;
};

// Compares paths component by component, bytewise: the order of the index. The index deviates only
// for paths of 460 bytes or more, which it orders by their first 444 bytes and then by hash.
bool preorder_less(std::string_view a, std::string_view b);

}  // namespace syncline
