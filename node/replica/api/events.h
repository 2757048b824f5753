#pragma once
// The events that go into the Replica, and the effects that come out of it. They are plain values,
// so that the daemon and the simulator can drive the same core.
#include <map>
#include <memory>
#include <optional>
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

// The time of one step. The core has no clock of its own.
struct Now {
  std::uint64_t mono_ms = 0;  // never goes back
  std::uint64_t wall_ms = 0;  // since 1970, by the machine's clock
};

// The logical clock and the wall clock at one moment.
struct ClockReading {
  Hlc logical{};
  std::uint64_t wall_ms = 0;  // since 1970
};

// ---- File jobs
//
// A file job is a call of Folder that runs on a worker thread. Its result comes back in a FileDone
// event. Sizes and offsets are in bytes. Besides the visible tree, jobs use three private
// directories, in which a file is named by the hash of its content:
//
// - *Staging* has the files that are being received or built, and are not visible yet.
// - The *kept versions* are contents that must not be lost, above all the losing versions of
//   conflicts.
// - The *history* has the contents of versions that were replaced or deleted.

// Changes a path in the tree so that it has a certain version. Returns ApplyResult.
struct ApplyJob {
  ApplyRequest request;
};
// Checks that no other spelling of the path occupies its name, as can happen on a case-insensitive
// disk. Returns Result<Staged>.
struct CheckNameJob {
  std::string path;
};
// Reads a range of the file at `path`, which must still have the fingerprint `expect`. If `path` is
// empty, reads the stored content with the hash `version` instead. Returns Result<SharedBytes>.
struct ReadJob {
  std::string path{};
  Fingerprint expect{};
  Hash128 version{};
  std::uint64_t offset = 0;
  std::uint32_t size = 0;
  bool from_staging = false;  // with an empty `path`: reads the download of `version` instead
};
// Asks how much of a content is in staging already, to resume a download. Returns StageProgress.
struct StageProgressJob {
  Hash128 hash;
};
// Writes downloaded pieces to a staging file. Returns Result<Staged>.
struct StageWriteJob {
  Hash128 hash;
  std::vector<std::pair<std::uint64_t, SharedBytes>> pieces;  // by ascending offset
  std::uint64_t size = 0;                                     // the size of the whole content
  SignatureFor signature_for = SignatureFor::nothing;
};
// Verifies the size and hash of a complete staging file. Returns Result<Staged>.
struct StageFinishJob {
  Hash128 hash;
  std::uint64_t size = 0;
  bool to_version = false;  // afterwards, moves the file to the kept versions
};
// Copies the visible file `from` to staging. If `from` is empty, copies the kept version with this
// hash. Returns Result<Staged>.
struct StageCopyJob {
  Hash128 hash;
  std::uint64_t size = 0;
  std::string from;
  bool to_version = false;
};
// Applies a delta to the file at `base_path`, and stages the result. Returns Result<Staged>.
struct StageDeltaJob {
  Hash128 hash;
  std::uint64_t size = 0;
  std::string base_path;
  SharedBytes delta;
};
// Writes a content from memory to staging. Returns Result<Staged>.
struct StageBytesJob {
  Hash128 hash;
  std::uint64_t size = 0;
  SharedBytes bytes;
  bool to_version = false;
};
// Removes a staging file. Returns Result<Staged>.
struct StageDropJob {
  Hash128 hash;
};
// Tests whether the disk accepts a write of `bytes` bytes. Returns the free space as
// Result<std::uint64_t>.
struct SpaceProbeJob {
  std::size_t bytes = 0;
};
// Asks whether a content is among the kept versions. Returns bool.
struct HasVersionJob {
  Hash128 hash;
  bool verify = false;
  bool from_history = false;  // if only the history has the content, moves it to the kept versions
};
// Removes a kept version. Returns Result<Staged>.
struct DropVersionJob {
  Hash128 hash;
  bool to_history = false;  // moves the file to the history instead of deleting it
};
// Removes contents from the history, and measures the disk's usage. Returns Result<DiskUsage>.
struct TrimHistoryJob {
  std::vector<Hash128> contents;
  bool syncs = false;  // first syncs the folder's visible files to disk
};
// Asks which of these contents the history has. Returns their hashes as an ascending
// std::vector<Hash128>.
struct FindKeptJob {
  std::map<Hash128, std::uint64_t> sizes;
};
// Lists one page of the history's files: those whose hashes share the lowest first byte that is at
// least `first_byte`. Returns std::vector<Hash128>.
struct ListHistoryJob {
  unsigned first_byte = 0;
};
// Encodes a file as a delta against its former content, of which only the block signature `base` is
// needed. Returns Result<SharedBytes>.
struct MakeDeltaJob {
  std::string path;
  Fingerprint expect;
  std::shared_ptr<const Signature> base;
  std::shared_ptr<const Signature> own;  // the signature of the new content; may be null
  Hash128 base_hash;
  Hash128 hash;
  std::size_t max_bytes = 0;
};

using JobId = std::uint64_t;

struct FileJob {
  JobId id = 0;
  FolderId folder = 0;
  // Jobs with the same strand run one after the other. Other jobs may run in parallel.
  std::string strand;
  Priority priority = Priority::ordinary;
  std::variant<ApplyJob, CheckNameJob, ReadJob, StageProgressJob, StageWriteJob, StageFinishJob,
               StageCopyJob, StageDeltaJob, StageBytesJob, StageDropJob, SpaceProbeJob,
               HasVersionJob, DropVersionJob, MakeDeltaJob, TrimHistoryJob, FindKeptJob,
               ListHistoryJob>
      work;
};

// The result of a successful job. If the job has completed a large staging file, this has the
// file's block signature, from which a later delta can be computed.
struct Staged {
  std::shared_ptr<const Signature> signature;  // may be null
};
using FileOutcome = std::variant<ApplyResult, Result<SharedBytes>, StageProgress, Result<Staged>,
                                 bool, Result<Fingerprint>, Result<std::uint64_t>,
                                 Result<DiskUsage>, std::vector<Hash128>>;

// ---- Events: the input of Replica::step()

// A connection (a *link*) to a peer has been established.
struct LinkUp {
  NodeId peer;
};
// The round-trip time of a link has changed.
struct LinkPath {
  NodeId peer;
  std::uint32_t rtt_ms = 0;
};
// A limit on the rate at which this node sends has come into force, or has ended.
struct UploadLimit {
  bool is_set = false;
};
struct LinkDown {
  NodeId peer;
};
struct Received {
  NodeId peer;
  SharedBytes message;
};
// A message was dropped, because the send queue of this lane (a channel of the connection) was
// full. LaneWritable follows when the queue accepts messages again.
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
  // Replica::read_clock() when the events were reported. Nullopt: just now.
  std::optional<ClockReading> reported{};
};
// A part of a scan's result: the paths at which the disk seems to differ from the index.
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
// The result of reading one path. The caller must send one for every ReadOrder.
struct Observed {
  FolderId folder = 0;
  Observation observation;
  // The path is missing, but so is the file `.syncline/folder`, which identifies the folder. The
  // whole folder may be disappearing, so the absence must not be published as a deletion yet.
  bool unverified = false;
};
// The result of a file job. The caller must send one for every StartJob, with the type of outcome
// that the job's comment names.
struct FileDone {
  JobId id = 0;
  FileOutcome outcome;
};
// The index's commits up to `batch` survive a power loss, and so do the files that they describe.
struct Durable {
  std::uint64_t batch = 0;
};
// Replication of the folder has stopped, or has resumed.
struct FolderStopped {
  FolderId folder = 0;
  std::string reason;   // empty if the folder resumes; ScanFinished follows in that case
  bool paused = false;  // an administrator has asked for the stop
};
// A scan that the replica waits for has reported all differences. That is the first scan after a
// start or a stop, or the scan after a change of the ignore rules.
struct ScanFinished {
  FolderId folder = 0;
};
// Says which names and attributes the folder's disk can store. Arrives before the first read.
struct DiskOpened {
  FolderId folder = 0;
  DiskTraits traits;
};
// Delivers the folder's ignore rules, before the first read and whenever they change. ScanFinished
// follows once the folder has been scanned with these rules.
struct IgnoreChanged {
  FolderId folder = 0;
  std::shared_ptr<const IgnoreRules> rules;
};
// An application has written to a file that the node had already replaced or removed, through a
// descriptor that was still open. See Folder::settle_retired().
struct OrphanedWriteFound {
  FolderId folder = 0;
  OrphanedWrite write;
};
// Lists the kept versions that an earlier run has left, and that no open conflict needs. They may
// be the only copy of an application's write, so the replica goes on keeping them.
struct KeptFound {
  FolderId folder = 0;
  std::vector<Hash128> contents;
};
// The answer to FlushChanges. All changes that were finished before that request have been sent as
// PathsChanged before it.
struct ChangesFlushed {
  FolderId folder = 0;
  std::uint64_t round = 0;
  bool complete = true;  // false if the watcher may not have reported all of those changes
  // True if some directories cannot be watched, so that only a scan finds the changes in them.
  bool needs_scans = false;
};
// Brings no news, but lets the replica run its timers and return its pending effects.
struct Tick {};

using Event = std::variant<LinkUp, LinkPath, LinkDown, Received, SendRefused, LaneWritable,
                           PathsChanged, ScanFound, ScansChanged, Observed, FileDone, Durable,
                           FolderStopped, ScanFinished, DiskOpened, IgnoreChanged,
                           OrphanedWriteFound, KeptFound, Tick, ChangesFlushed, UploadLimit>;

// ---- Effects: the output of Replica::step()
//
// The caller commits the index first, and then carries the effects out in order.

struct Send {
  NodeId peer;
  Lane lane = Lane::control;
  SharedParts message;
  // False for new versions that the peer has not requested. A busy lane may refuse those sooner.
  bool asked_for = true;
};
struct StartJob {
  FileJob job;
};
struct ReadOrder {
  ReadRequest request;
  DiskState known;           // what the index has at ReadRequest::moved_from, or else at the path
  bool is_reported = false;  // the read was caused by an event of the watcher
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
  std::uint64_t ticket = 0;  // comes back in ScansChanged::ordered_upto; 0 if no request waits
  bool is_awaited = false;   // the caller must send ScanFinished after this scan
};
// Asks the caller to sync the folders and the index soon, and to send Durable afterwards.
struct FlushIndex {};
// A record has changed in kClusterFolder, which holds the cluster's metadata, such as its members.
struct MembersChanged {};
// Replica::wait_state() has its final answer.
struct WaitOver {
  std::uint64_t wait = 0;
};
// Replica::find_state() has its final answer.
struct FindOver {
  std::uint64_t find = 0;
};
// Orders a *flush*: the watcher is to report all changes that applications have finished by now.
// The caller must answer with a ChangesFlushed of the same `round`.
struct FlushChanges {
  FolderId folder = 0;
  std::uint64_t round = 0;
  bool everything = false;  // also scans the directories that cannot be watched
};
// A web request's wait for its client's files has ended. See Replica::start_barrier().
struct BarrierOver {
  std::uint64_t barrier = 0;
  BarrierResult result;
};
// Says why a peer's version of a path cannot be applied yet. Only the debug log uses this.
struct PathWaits {
  std::string path;
  PathReason reason = PathReason::queued;
};
// The process has gone back in time, as in a virtual machine that was reverted to a snapshot with
// its memory. The caller must restart it, because it would otherwise give new versions ids that it
// has used before.
struct StartAnew {};
struct LogLine {
  bool warning = false;
  std::string text;
};

using Effect =
    std::variant<Send, StartJob, ReadPaths, ScanSubtree, FlushIndex, MembersChanged, WaitOver,
                 FindOver, LogLine, FlushChanges, BarrierOver, PathWaits, StartAnew>;

}  // namespace syncline
