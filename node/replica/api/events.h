#pragma once
// What goes into the replica and what comes out. Plain values, so that the daemon and the simulator
// drive the same core.
#include <map>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "protocol/barrier.h"
#include "protocol/ids.h"
#include "protocol/ignore.h"
#include "protocol/lane.h"
#include "protocol/path_reason.h"
#include "protocol/priority.h"
#include "protocol/record.h"
#include "storage/folder/folder.h"
#include "storage/watch/read_request.h"
#include "storage/watch/watcher.h"

namespace syncline {

struct Now {
  std::uint64_t mono_ms = 0;  // never goes back
  std::uint64_t wall_ms = 0;  // since 1970, by the machine's clock
};

// File jobs. Each is a call of Folder, and its comment ends with the type of its outcome. Sizes and
// offsets are in bytes.

// Makes a version visible. ApplyResult.
struct ApplyJob {
  ApplyRequest request;
};
// Asks whether the disk can hold the path. Result<Staged>; see Folder::check_name().
struct CheckNameJob {
  std::string path;
};
// Reads from `path`; without a path, from the kept content `version`. Result<SharedBytes>.
struct ReadJob {
  std::string path{};
  Fingerprint expect{};
  Hash128 version{};
  std::uint64_t offset = 0;
  std::uint32_t size = 0;
};
// Asks how much of a content is in staging. StageProgress.
struct StageProgressJob {
  Hash128 hash;
};
// Writes pieces to a staging file. Result<Staged>.
struct StageWriteJob {
  Hash128 hash;
  std::vector<std::pair<std::uint64_t, SharedBytes>> pieces;  // by ascending offset
  std::uint64_t size = 0;                                     // of the whole content
};
// Verifies a staging file. Result<Staged>.
struct StageFinishJob {
  Hash128 hash;
  std::uint64_t size = 0;
  bool to_version = false;  // moves it to the kept versions
};
// Stages a copy of the file `from`, or of the kept version if `from` is empty. Result<Staged>.
struct StageCopyJob {
  Hash128 hash;
  std::uint64_t size = 0;
  std::string from;
  bool to_version = false;
};
// Stages the result of a delta. Result<Staged>.
struct StageDeltaJob {
  Hash128 hash;
  std::uint64_t size = 0;
  std::string base_path;
  SharedBytes delta;
};
// Stages a content that is in memory. Result<Staged>.
struct StageBytesJob {
  Hash128 hash;
  std::uint64_t size = 0;
  SharedBytes bytes;
  bool to_version = false;
};
// Removes a staging file. Result<Staged>.
struct StageDropJob {
  Hash128 hash;
};
// Tries to write `bytes`, and returns the free space. Result<std::uint64_t>.
struct SpaceProbeJob {
  std::size_t bytes = 0;
};
// Asks whether a content is among the kept versions. bool.
struct HasVersionJob {
  Hash128 hash;
  bool verify = false;
  bool from_history = false;  // if it is missing, moves it there from the history
};
// Removes a kept version. Result<Staged>.
struct DropVersionJob {
  Hash128 hash;
  bool to_history = false;  // moves it there instead
};
// Removes contents from the history, and measures the disk. Result<DiskUsage>.
struct TrimHistoryJob {
  std::vector<Hash128> contents;
  bool syncs = false;  // first makes the tree's files durable
};
// Asks which of these contents are kept. std::vector<Hash128>, ascending.
struct FindKeptJob {
  std::map<Hash128, std::uint64_t> sizes;
};
// See HistoryFiles::list_from(). std::vector<Hash128>.
struct ListHistoryJob {
  unsigned first_byte = 0;
};
// Encodes a file as a delta from its former content. Result<SharedBytes>.
struct MakeDeltaJob {
  std::string path;
  Fingerprint expect;
  std::shared_ptr<const Signature> base;
  std::shared_ptr<const Signature> own;  // of the new content; may be null
  Hash128 base_hash;
  Hash128 hash;
  std::size_t max_bytes = 0;
};

using JobId = std::uint64_t;

struct FileJob {
  JobId id = 0;
  FolderId folder = 0;
  // Jobs of one strand run in order, others in parallel.
  std::string strand;
  Priority priority = Priority::ordinary;
  std::variant<ApplyJob, CheckNameJob, ReadJob, StageProgressJob, StageWriteJob, StageFinishJob,
               StageCopyJob, StageDeltaJob, StageBytesJob, StageDropJob, SpaceProbeJob,
               HasVersionJob, DropVersionJob, MakeDeltaJob, TrimHistoryJob, FindKeptJob,
               ListHistoryJob>
      work;
};

struct Staged {
  std::shared_ptr<const Signature> signature;  // may be null
};
using FileOutcome = std::variant<ApplyResult, Result<SharedBytes>, StageProgress, Result<Staged>,
                                 bool, Result<Fingerprint>, Result<std::uint64_t>,
                                 Result<DiskUsage>, std::vector<Hash128>>;

// Events.

struct LinkUp {
  NodeId peer;
};
// The round-trip time of a link has changed.
struct LinkPath {
  NodeId peer;
  std::uint32_t rtt_ms = 0;
};
struct LinkDown {
  NodeId peer;
};
struct Received {
  NodeId peer;
  SharedBytes message;
};
// The lane was full, and a message is lost. LaneWritable follows.
struct SendRefused {
  NodeId peer;
  Lane lane;
};
struct LaneWritable {
  NodeId peer;
  Lane lane;
};
// What the watcher has reported, in order. Ignored paths and WatchEvent::Kind::root_lost are left
// out.
struct PathsChanged {
  FolderId folder = 0;
  std::vector<WatchEvent> events;
};
// Where a slice of a scan has found the disk to differ from the index.
struct ScanFound {
  FolderId folder = 0;
  std::vector<ReadRequest> reads;
  std::vector<Observation> problems{};  // paths that cannot be listed or synced
};
// Scans have begun, or all scans have ended and their reads are done.
struct ScansChanged {
  FolderId folder = 0;
  bool are_running = false;
  std::uint64_t ordered_upto = 0;  // the last ScanSubtree::ticket that has been carried out
};
// Must follow every ReadOrder.
struct Observed {
  FolderId folder = 0;
  Observation observation;
  bool unverified = false;  // an absence while the marker is gone: it is no deletion yet
};
// Must follow every StartJob, with the outcome type of that job.
struct FileDone {
  JobId id = 0;
  FileOutcome outcome;
};
// The index's commits up to `batch` survive a power loss, and so do the files that they describe.
struct Durable {
  std::uint64_t batch = 0;
};
struct FolderStopped {
  FolderId folder = 0;
  std::string reason;   // empty: the folder goes on, and ScanFinished follows
  bool paused = false;  // by an administrator
};
// The first scan, or a scan by new ignore rules, has reported all differences.
struct ScanFinished {
  FolderId folder = 0;
};
// Says what the folder can keep on this node. Comes before the first read.
struct DiskOpened {
  FolderId folder = 0;
  DiskTraits traits;
};
// Comes before the first read, and whenever the rules change. ScanFinished follows.
struct IgnoreChanged {
  FolderId folder = 0;
  std::shared_ptr<const IgnoreRules> rules;
};
// A result of Folder::settle_retired().
struct OrphanedWriteFound {
  FolderId folder = 0;
  OrphanedWrite write;
};
// After a start: the kept versions that no open conflict needs.
struct KeptFound {
  FolderId folder = 0;
  std::vector<Hash128> contents;
};
// Answers FlushChanges. The PathsChanged events of the changes have come before it.
struct ChangesFlushed {
  FolderId folder = 0;
  std::uint64_t round = 0;
  bool complete = true;  // false: the watcher may not have reported all of them
};
struct Tick {};

using Event =
    std::variant<LinkUp, LinkPath, LinkDown, Received, SendRefused, LaneWritable, PathsChanged,
                 ScanFound, ScansChanged, Observed, FileDone, Durable, FolderStopped, ScanFinished,
                 DiskOpened, IgnoreChanged, OrphanedWriteFound, KeptFound, Tick, ChangesFlushed>;

// Effects. The caller commits the index first, and then carries them out in order.

struct Send {
  NodeId peer;
  Lane lane = Lane::control;
  SharedParts message;
  bool asked_for = true;  // false for a push, which a busy lane may refuse sooner
};
struct StartJob {
  FileJob job;
};
struct ReadOrder {
  ReadRequest request;
  DiskState known;           // what the index has at ReadRequest::moved_from, or else at the path
  bool is_reported = false;  // by the watcher
};
// Orders one worker to read these paths, one after the other.
struct ReadPaths {
  FolderId folder = 0;
  Priority priority = Priority::ordinary;
  std::vector<ReadOrder> orders;  // never empty
};
// Orders a scan of a directory; "" is the whole folder.
struct ScanSubtree {
  FolderId folder = 0;
  std::string path;
  std::string moved_from{};  // the directory's name before a rename
  std::uint64_t ticket = 0;  // see ScansChanged; 0: no flush waits for the scan
  bool is_awaited = false;   // ScanFinished must follow
};
// Somebody waits for durability.
struct FlushIndex {};
// A record of the cluster's own folder has changed.
struct MembersChanged {};
// Replica::wait_state() has its final answer.
struct WaitOver {
  std::uint64_t wait = 0;
};
// Replica::find_state() has its final answer.
struct FindOver {
  std::uint64_t find = 0;
};
// Orders the watcher to report all that applications have finished by now. ChangesFlushed must
// follow.
struct FlushChanges {
  FolderId folder = 0;
  std::uint64_t round = 0;
  bool everything = false;  // also scans the directories that cannot be watched
};
// The end of Replica::start_barrier().
struct BarrierOver {
  std::uint64_t barrier = 0;
  BarrierResult result;
};
// A pending path cannot begin now. Only for the debug log.
struct PathWaits {
  std::string path;
  PathReason reason = PathReason::queued;
};
// The process has gone back in time, as in a machine that was reverted with its memory. It must end
// and start again, with a new actor.
struct StartAnew {};
struct LogLine {
  bool warning = false;
  std::string text;
};

using Effect =
    std::variant<Send, StartJob, ReadPaths, ScanSubtree, FlushIndex, MembersChanged, WaitOver,
                 FindOver, LogLine, FlushChanges, BarrierOver, PathWaits, StartAnew>;

}  // namespace syncline
