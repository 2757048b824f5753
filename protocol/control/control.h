#pragma once
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "protocol/control/backlog.h"
#include "protocol/control/caches.h"
#include "protocol/control/conflicts.h"
#include "protocol/control/explain.h"
#include "protocol/control/hook_test.h"
#include "protocol/control/ignore.h"
#include "protocol/control/keys.h"
#include "protocol/control/losses.h"
#include "protocol/control/monitoring.h"
#include "protocol/control/preview.h"
#include "protocol/control/purge.h"
#include "protocol/control/refill.h"
#include "protocol/control/settings.h"
#include "protocol/control/status.h"
#include "protocol/control/usage.h"
#include "protocol/error.h"
#include "protocol/folder_place.h"
#include "protocol/record.h"

// The requests of the command line and the node's replies. Each is one line of JSON on the socket
// HOME/control.sock. Unknown fields are ignored, so different releases understand each other.
// CONTROL.md has the format.
namespace syncline {

struct Done {
  bool operator==(const Done&) const = default;
};

struct StatusRequest {
  using Reply = StatusReply;
  bool operator==(const StatusRequest&) const = default;
};

// How far a folder lags behind. Cheap to compute, because load balancers ask often.
struct FolderBehind {
  std::string name;
  std::uint64_t changes = 0;  // versions known but not yet visible
  std::uint64_t seconds = 0;  // how long the oldest of them has been known
  bool operator==(const FolderBehind&) const = default;
};
struct ReadyReply {
  bool ready = false;
  std::string reason;  // why the node is not ready
  NodeState state = NodeState::starting;
  bool healthy = true;        // false if an administrator must act; for /healthz
  std::string unhealthy;      // why the node is not healthy
  std::uint64_t missing = 0;  // log entries that linked members have and this node lacks
  std::vector<FolderBehind> folders;
  bool operator==(const ReadyReply&) const = default;
};
struct ReadyRequest {
  using Reply = ReadyReply;
  std::vector<std::string> folders{};  // names: judge as if the node had only these; empty: all
  bool operator==(const ReadyRequest&) const = default;
};

struct MemberStatus {
  std::string name;
  NodeId id;
  std::string state;  // joined, left, evicted; of an ephemeral one also absent, stopped
  bool self = false;
  bool linked = false;  // true for self
  std::vector<std::string> addresses;
  std::string http;         // the HOST:PORT of its HTTP server; empty if unknown
  std::string admitted_by;  // the inviter's name, or "key ID"; empty for the founder
  bool ephemeral = false, archive = false;
  bool operator==(const MemberStatus&) const = default;
};
struct MembersReply {
  std::vector<MemberStatus> members;
  bool operator==(const MembersReply&) const = default;
};
struct MembersRequest {
  using Reply = MembersReply;
  bool operator==(const MembersRequest&) const = default;
};

struct InviteReply {
  std::string token;  // secret: never log it
  WallTime expires;
  std::uint32_t uses = 1;
  std::vector<FolderPlace> more_folders{};  // those that `join` does not set up
  bool operator==(const InviteReply&) const = default;
};
struct InviteRequest {
  using Reply = InviteReply;
  std::uint32_t uses = 1;              // 1..limits::invite_uses
  std::uint64_t ttl_ms = 3600 * 1000;  // 1..limits::invite_ttl_ms
  bool operator==(const InviteRequest&) const = default;
};

// How many nodes must have a version, including the node that is asked.
struct WaitFor {
  enum class What : std::uint8_t { all, majority, count };
  What what = What::all;    // all: every member that is linked and ready; majority: of all members
  std::uint32_t count = 0;  // of What::count: 1..limits::members
  bool operator==(const WaitFor&) const = default;
};
struct WaitReply {
  bool done = false;  // false after a timeout, or if the wait can no longer succeed
  std::vector<std::string> have, lacking, absent;  // names; absent: down, cut off or catching up
  std::vector<std::string> never{};                // those of `absent` that cannot hold the path
  std::vector<std::string> reasons{};              // after a timeout: see open_reasons()
  bool operator==(const WaitReply&) const = default;
};
// Waits until this node and others have the latest version of a path, and of everything below it.
// Fails with Error::not_found if there is none. Without a path, waits until this node has all that
// was closed anywhere.
struct WaitRequest {
  using Reply = WaitReply;
  std::string folder;  // name; optional with a single folder or an absolute path
  std::string path;    // absolute, or relative to the folder
  WaitFor nodes;
  bool durable = false;
  std::uint64_t timeout_ms = 5000;  // at most limits::wait_timeout_ms
  bool typed = false;   // `path` is from the command line, so it may begin with a folder's name
  bool strict = false;  // also waits for the connected servers that are still catching up
  bool operator==(const WaitRequest&) const = default;
};

// The reply to RevertRequest.
struct RevertReply {
  std::uint64_t paths = 0;  // how many paths were reverted
  bool operator==(const RevertReply&) const = default;
};
// Discards local changes in a receive-only folder. Fails with Error::not_found if there are none.
struct RevertRequest {
  using Reply = RevertReply;
  std::string folder;  // name; optional with a single folder
  std::string path;    // a subtree, absolute or relative to the folder; empty for all
  bool operator==(const RevertRequest&) const = default;
};

// The reply to DrainRequest and LeaveRequest.
struct DrainReply {
  bool done = false;  // false after a timeout; the node keeps draining
  NodeState state = NodeState::draining;
  std::vector<std::string> have, lacking, absent;  // names of the other members; absent: not linked
  // What the members in `have` may lack all the same, as "PATH (WHY)"; at most limits::status_held.
  std::vector<std::string> left_out{};
  // The folders that the drain still waits for, if the others have been drained without them.
  std::vector<std::string> waiting_folders{};
  bool operator==(const DrainReply&) const = default;
};
// Takes the node out of service, once another member has all its files. Fails with Error::refused
// if there is no other member.
struct DrainRequest {
  using Reply = DrainReply;
  std::uint64_t timeout_ms = 60'000;  // at most limits::wait_timeout_ms
  bool operator==(const DrainRequest&) const = default;
};
// Does what a stop signal begins with, but leaves the node running: it is not ready for the rest of
// its run, and hands its users over. Fails with Error::timed_out after the node's `grace_s`.
struct HandOverRequest {
  using Reply = Done;
  bool operator==(const HandOverRequest&) const = default;
};
// Drains the node, then leaves the cluster permanently. The reply's state is then `stopped`.
// Fails with Error::refused if there is no other member.
struct LeaveRequest {
  using Reply = DrainReply;
  std::uint64_t timeout_ms = 60'000;  // at most limits::wait_timeout_ms
  // Leave even if a folder is paused, or has changes that it does not send.
  bool abandons_changes = false;
  bool operator==(const LeaveRequest&) const = default;
};

// The reply to EvictRequest.
struct EvictReply {
  std::string name;
  NodeId id;
  struct Admitted {
    std::string name;
    NodeId id;
    bool operator==(const Admitted&) const = default;
  };
  // The members that the evicted node may have admitted, directly or through others. They stay.
  std::vector<Admitted> admitted{};
  std::vector<std::string> open_keys{};  // their ids; the evicted node may come back with each
  // Files that it wrote and whose bytes this node lacks; at most limits::status_held.
  std::vector<std::string> awaited{};
  bool operator==(const EvictReply&) const = default;
};
// Removes another member permanently, even one that is down. Fails with Error::not_found for an
// unknown member, and with Error::refused for this node or a former member.
struct EvictRequest {
  using Reply = EvictReply;
  std::string node;           // its name, or an unambiguous start of its id, of at least 4 digits
  bool only_if_down = false;  // fails with Error::busy, and changes nothing, if it is connected
  bool operator==(const EvictRequest&) const = default;
};
struct AddressReply {
  std::string name;
  std::string address;  // HOST:PORT that is dialed now, or that of the link
  bool linked = false;  // there was a link already, so nothing has changed
  bool operator==(const AddressReply&) const = default;
};
// Tells this node where to dial another member. Fails like EvictRequest, or with Error::invalid.
struct AddressRequest {
  using Reply = AddressReply;
  std::string node;     // as in EvictRequest
  std::string address;  // HOST:PORT, or HOST for the port that the member has published
  bool operator==(const AddressRequest&) const = default;
};
// The progress or the result of a VerifyRequest.
struct VerifyReply {
  std::uint64_t run = 0;
  bool done = false;
  bool repair = false;
  std::uint64_t files = 0, bytes = 0;  // read and compared
  std::uint64_t kept = 0;              // losers of conflicts, read and compared
  std::uint64_t changed = 0;           // files skipped because they have just changed
  std::uint64_t pending = 0;           // paths on their way to this node's disk
  std::uint64_t damaged_count = 0, unreadable_count = 0, repaired = 0;
  std::vector<std::string> damaged, unreadable;  // at most limits::status_held paths
  // The members that were shown to have the same files, the other linked ones, and the rest.
  std::vector<std::string> agree, differ, absent;
  // Those of `differ` that have other files although no change is on its way.
  std::vector<std::string> diverged{};
  // The paths that stay different on this node, as "PATH (WHY)"; at most limits::status_held.
  std::vector<std::string> unreplicated{};
  std::uint64_t replacing = 0;             // the damaged files that the repair is going to replace
  std::vector<std::string> directories{};  // absolute; they have copies of the damaged files
  std::string copy_error{};                // why a file was not copied, and so not repaired
  // The folders that a member is not meant to sync, as "FOLDER on SERVER". They are not compared.
  std::vector<std::string> declined{};
  RecoveryVerdict verdict{};
  bool operator==(const VerifyReply&) const = default;
};
// Scans the folders, reads all files and kept versions, and compares them with the index. Repeat
// the request until the reply says `done`. Fails with Error::busy during a run with other options.
struct VerifyRequest {
  using Reply = VerifyReply;
  bool repair = false;
  std::uint64_t run = 0;              // from an earlier reply; 0 starts a run
  std::uint64_t timeout_ms = 10'000;  // until a progress reply; at most limits::wait_timeout_ms
  std::string folder{};               // name of the only folder to read; empty: all
  bool operator==(const VerifyRequest&) const = default;
};
struct ResumeRequest {
  using Reply = ReadyReply;
  bool not_a_clone = false;  // also ends a refusal of this node as the clone of another
  bool operator==(const ResumeRequest&) const = default;
};
// Makes the node fully synced with what its folders hold, unless it can fill from a fully synced
// member.
struct BootstrapRequest {
  using Reply = ReadyReply;
  bool operator==(const BootstrapRequest&) const = default;
};

// A folder on this node. Its name is the same on all members, but each chooses its own path.
struct FolderReply {
  std::string name;
  std::string path;      // on this node
  bool founded = false;  // the folder is new to the cluster
  std::string note{};    // one line about a repair, or a warning; usually empty
  bool operator==(const FolderReply&) const = default;
};
// Starts to sync the cluster's folder of this name, and creates it if it is new.
// Creates a missing directory. Fails with Error::refused if the path or the name is unusable or
// taken, and with Error::unsupported if the path is read-only for the node.
struct FolderAddRequest {
  using Reply = FolderReply;
  std::string path;        // absolute
  std::string name;        // empty: the last part of `path`
  std::string mode;        // a word of config.toml; empty for that file's value
  std::string durability;  // likewise
  std::string owner{};     // the user to whom the administrator expects the directory to belong
  bool operator==(const FolderAddRequest&) const = default;
};
// Tells what `add` would do. It is no flag of that request, because an older node would ignore one.
struct FolderPreviewRequest {
  using Reply = PreviewReply;
  FolderAddRequest add;
  bool adopts_times = false;  // `add` will follow; see FolderPreview::adopt_times()
  bool operator==(const FolderPreviewRequest&) const = default;
};
// Stops syncing a folder on this node. The files stay on the disk. For a folder that only other
// members sync, records that this node is not meant to have it. Fails with Error::not_found, or
// with Error::refused for the node's only folder, and if no other member confirms the files.
struct FolderRemoveRequest {
  using Reply = FolderReply;
  std::string name;
  bool force = false;  // do not ask the other members
  bool operator==(const FolderRemoveRequest&) const = default;
};
// Suspends scanning, applying and serving a folder. The pause survives restarts.
struct FolderPauseRequest {
  using Reply = FolderReply;
  std::string name;
  bool operator==(const FolderPauseRequest&) const = default;
};
// Ends a pause, or retries a folder that has stopped by itself.
struct FolderResumeRequest {
  using Reply = FolderReply;
  std::string name;
  bool accept_deletions = false;  // believe the next scan, whatever it finds
  bool refill = false;            // accept a directory without a marker, such as a new disk
  std::string owner{};            // as in FolderAddRequest
  std::string history_from{};     // the absolute path of a former history directory to copy from
  bool operator==(const FolderResumeRequest&) const = default;
};

using ControlRequest = std::variant<
    StatusRequest, ConfigRequest, ReadyRequest, MembersRequest, InviteRequest, ConflictsRequest,
    ConflictShowRequest, ConflictRestoreRequest, ConflictDropRequest, WaitRequest, RevertRequest,
    DrainRequest, ResumeRequest, LeaveRequest, EvictRequest, AddressRequest, VerifyRequest,
    FolderAddRequest, FolderRemoveRequest, FolderPauseRequest, FolderResumeRequest, HistoryRequest,
    RewindRequest, PurgeRequest, ApproveRequest, FolderPreviewRequest, EventsRequest, UiRequest,
    DeletedRequest, HookTestRequest, BacklogRequest, UsageRequest, ChunkedUploadsRequest,
    KeysRequest, KeyIssueRequest, KeyRevokeRequest, BootstrapRequest, ExplainRequest, RefillRequest,
    LossesRequest, IgnoreListRequest, IgnoreEditRequest, IgnoreCheckRequest, HandOverRequest,
    LocateRequest, ConflictDiffRequest, CacheRequest>;
using ControlReply =
    std::variant<Done, ConfigReply, StatusReply, ReadyReply, MembersReply, InviteReply,
                 ConflictsReply, ConflictShowReply, RestoreReply, DropReply, WaitReply, RevertReply,
                 DrainReply, EvictReply, AddressReply, VerifyReply, FolderReply, HistoryReply,
                 RewindReply, PreviewReply, EventsReply, UiReply, DeletedReply, HookTestReply,
                 BacklogReply, UsageReply, ChunkedUploadsReply, ApproveReply, KeysReply, KeyReply,
                 ExplainReply, RefillReply, LossesReply, IgnoreListReply, IgnoreEditReply,
                 IgnoreCheckReply, LocateReply, PurgeReply, DiffReply, CacheReply>;

// Convert to and from lines without their newline. Decoding fails with Error::invalid, or with the
// error that a reply carries. A reply above limits::control_reply_bytes is encoded as Error::full.
std::string encode_request(const ControlRequest& request);
Result<ControlRequest> decode_request(std::string_view line);
std::string encode_reply(const Result<ControlReply>& reply);
template <class Reply>  // an alternative of ControlReply
Result<Reply> decode_reply(std::string_view line);

// Returns the JSON for `--json` and HTTP. A ConflictsReply becomes a bare array. A negative
// `indent` gives one line.
std::string json_text(const ControlReply& reply, int indent = -1);

// The JSON output of `init` and `join`.
struct SetupReport {
  std::string node;
  NodeId id;
  ClusterId cluster;
  std::string home, folder, listen, http;
  std::string inviter{};  // the name of the member that answered; empty for `init`
  bool changed = true;    // false if an earlier command had made this home
  std::vector<FolderPlace> more_folders{};  // the cluster's folders that this server still lacks
};
std::string json_text(const SetupReport& report);
Result<SetupReport> parse_setup_report(std::string_view json);  // fails with Error::invalid
// Returns the JSON array for `folder list`: this node's folders, then the cluster's other folders.
std::string folders_json(const StatusReply& status);

// Parses the body of POST /v1/wait. Only "path" is required. Fails with Error::invalid.
Result<WaitRequest> parse_wait(std::string_view json);

// Parses "all", "majority" or a number. Fails with Error::invalid.
Result<WaitFor> parse_wait_for(std::string_view text);

std::string_view request_name(const ControlRequest& request);  // the word in "request"
std::string_view code_name(Error::Code code);
std::string_view kind_name(Kind kind);
std::string_view state_name(FolderState state);
std::string_view state_name(NodeState state);

// Returns 12 hex digits of a hash of the loser's folder, dot and path. All nodes get the same id.
std::string conflict_id(const Record& loser);

}  // namespace syncline
