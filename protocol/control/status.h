#pragma once
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/control/history.h"
#include "protocol/ids.h"
#include "protocol/problem_kind.h"
#include "protocol/text/text.h"

// The data behind `syncline status`, GET /v1/status and GET /metrics.
namespace syncline {

// A problem for an administrator to look at. Other paths keep syncing.
struct ProblemStatus {
  std::string folder;   // empty: the node itself
  std::string path;     // empty: the folder itself
  std::string problem;  // one line
  WallTime since;
  ProblemKind kind = ProblemKind::unknown;
  bool operator==(const ProblemStatus&) const = default;
};

// How far a server has got in catching up. All zero while it lacks nothing.
struct Progress {
  std::uint64_t done = 0, left = 0;              // changes
  std::uint64_t seconds_left = 0;                // an estimate; 0 if there is none
  std::uint64_t bytes_done = 0, bytes_left = 0;  // both 0 while most changes are not known yet
  bool operator==(const Progress&) const = default;
};

// The free and the total space of a disk, in bytes. Both are 0 if it is not known.
struct DiskCapacity {
  std::uint64_t free = 0, total = 0;
  bool operator==(const DiskCapacity&) const = default;
};

struct PeerStatus {
  static constexpr std::size_t kMaxProblems = 20;
  std::string name;
  NodeId id;
  std::string address;  // of the current link, or the one being dialled
  bool linked = false;
  bool ready = false;  // by the peer's own account
  // Our log entries that the peer has not confirmed. Unknown until it has linked to this process.
  std::optional<std::uint64_t> behind = 0;
  std::uint32_t rtt_us = 0;
  std::uint64_t sent_bytes = 0;  // UDP payloads, since this node started
  std::uint64_t received_bytes = 0;
  std::uint64_t since_seconds = 0;  // since the link came up or went down
  // "down", or the name of the peer's NodeState, or "not ready" until it has told its state.
  std::string state{};
  std::string reason{};  // empty if the state is ready
  // The rest is from the peer's latest report.
  std::string version{};
  std::uint64_t pending = 0;  // versions that it knows but does not show yet
  Progress progress{};
  std::uint64_t problem_count = 0;
  std::vector<ProblemStatus> problems{};  // the first kMaxProblems
  DiskCapacity disk{};
  bool ephemeral = false;
  // It is linked, has a fully synced copy that works, and is not leaving.
  bool fully_synced = false;
  WallTime now{};  // its clock at the moment of StatusReply::now; unknown without a link
  bool archive = false;
  std::vector<std::string> declined{};  // this node's folders that it is not meant to sync

  std::optional<std::uint64_t> lacks() const { return behind ? *behind + pending : behind; }
  bool operator==(const PeerStatus&) const = default;
};

// The state of a node. It serves readers only while `ready` or `draining`.
enum class NodeState : std::uint8_t {
  ready,
  draining,
  drained,
  starting,
  catching_up,
  cut_off,
  stopped,
  paused
};

// The state of a folder. `elsewhere` means that only other members sync it.
enum class FolderState : std::uint8_t { ok, scanning, catching_up, stopped, paused, elsewhere };

// A path that differs from the cluster's version because of the folder's mode.
struct HeldStatus {
  std::string path;
  bool here = false;  // true: an unpublished local change; false: an unapplied remote one
  bool operator==(const HeldStatus&) const = default;
};

// How far the running scans of a folder have got with reading new and changed files.
struct ScanStatus {
  std::uint64_t read_bytes = 0;
  std::uint64_t total_bytes = 0;   // 0 until the scans have found all files that they must read
  std::uint64_t rate_bytes_s = 0;  // the average since the scans began
  bool operator==(const ScanStatus&) const = default;
};

struct FolderStatus {
  std::string name;
  std::string path;
  FolderState state = FolderState::ok;
  std::string reason;       // empty if the state is ok
  std::uint64_t files = 0;  // live, as the index has them
  std::uint64_t bytes = 0;
  std::uint64_t directories = 0;
  std::uint64_t pending = 0;         // versions known but not yet visible here
  std::uint64_t conflicts = 0;       // open
  std::uint64_t behind_seconds = 0;  // age of the oldest pending version, except large files
  std::string mode{};                // send-receive, receive-only, send-only
  std::uint64_t rules = 0;           // of .synclineignore
  std::uint64_t unpublished = 0, unapplied = 0;  // local and remote changes held by the mode
  std::vector<HeldStatus> held{};                // the first limits::status_held of those changes
  HistoryStatus history{};
  std::vector<AlarmStatus> alarms{};
  bool disposable = false;           // its names and bytes are secret
  std::uint64_t missed_changes = 0;  // found only by periodic scans, since the start
  std::uint64_t old_conflicts = 0;   // those of `conflicts` that are too old for a warning
  ScanStatus scan{};                 // all 0 unless the state is `scanning`
  bool operator==(const FolderStatus&) const = default;
};

struct TransferStatus {
  std::string folder;
  std::string path;
  std::uint64_t size = 0;
  std::uint64_t done = 0;
  std::uint64_t rate_bytes_s = 0;
  std::string peer;  // the sender's name
  bool operator==(const TransferStatus&) const = default;
};

// The uploads of one minute, on all servers.
struct MinuteStatus {
  static constexpr std::size_t kKept = 60;
  WallTime start;
  std::uint64_t uploads = 0, bytes = 0;
  std::uint64_t median_us = 0, slowest_us = 0;  // to reach every server; 0 if none was measured
  bool operator==(const MinuteStatus&) const = default;
};

struct LatencyHistogram {
  static constexpr std::array<std::uint64_t, 14> kBoundsUs{
      1'000,   2'500,   5'000,     10'000,    25'000,     50'000,     100'000,
      250'000, 500'000, 1'000'000, 2'500'000, 10'000'000, 60'000'000, 240'000'000};
  std::array<std::uint64_t, kBoundsUs.size() + 1>
      counts{};  // not cumulative; the last has no bound
  std::uint64_t sum_us = 0;
  void add(std::uint64_t us);
  bool operator==(const LatencyHistogram&) const = default;
};

// Since this node started.
struct UploadTotals {
  std::uint64_t written = 0;    // files that were written on this server
  LatencyHistogram everywhere;  // a sample of those files: until all servers in service show them
  LatencyHistogram arrival;     // the files of other servers: until this server shows them
  bool operator==(const UploadTotals&) const = default;
};

// The requests that this server's web server has held back for a barrier, since the node started.
struct BarrierStatus {
  std::uint64_t current = 0;    // went on with the latest files
  std::uint64_t stale = 0;      // went on without them
  std::uint64_t refused = 0;    // got 503
  std::uint64_t waited_ms = 0;  // all together
  std::string last_failure{};   // the reason of the latest stale or refused one
  std::uint64_t slow = 0;       // waited longer than limits::barrier_slow, whatever the outcome
  std::string last_delay{};     // what the latest slow one waited for
  LatencyHistogram waits{};     // only for /metrics: not part of the JSON
  std::uint64_t total() const { return current + stale + refused; }
  bool operator==(const BarrierStatus&) const = default;
};

struct StatusTotals {
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  std::uint64_t conflicts = 0;
  std::uint64_t pending = 0;
  std::uint64_t sent_bytes = 0;  // all links, closed ones included, since this node started
  std::uint64_t received_bytes = 0;
  std::uint64_t problems = 0;       // including those that the list leaves out
  std::uint64_t old_conflicts = 0;  // as in FolderStatus
  bool operator==(const StatusTotals&) const = default;
};

struct StatusReply {
  std::string node;  // its name
  NodeId id;
  ClusterId cluster;
  std::string version;  // of the program
  bool ready = false;
  NodeState state = NodeState::starting;
  std::string reason;  // empty if the state is ready
  bool healthy = true;
  std::string unhealthy;  // why the node is not healthy
  std::string listen;     // the bound UDP address
  std::string http;       // the bound TCP address
  WallTime now;           // this node's clock
  std::uint64_t uptime_seconds = 0;
  std::vector<PeerStatus> peers;
  std::vector<FolderStatus> folders;
  std::vector<std::string> elsewhere;     // names of the folders that only other members sync
  std::vector<TransferStatus> transfers;  // at most limits::status_transfers
  std::vector<ProblemStatus> problems;    // at most limits::status_problems
  StatusTotals totals;
  std::string summary{};  // see summary_of()
  std::string address{};  // the first one that peers dial
  Progress progress{};
  std::vector<MinuteStatus> minutes{};    // of the last hour, ascending, without the idle ones
  std::uint64_t median_us = 0;            // of all those minutes together
  DiskCapacity disk{};                    // of the folder with the least free space
  std::optional<UploadTotals> uploads{};  // only for /metrics: not part of the JSON
  bool ephemeral = false, fully_synced = false;  // as in PeerStatus
  // Ephemeral members that have vanished without a hand-over. They are not among `peers`.
  std::vector<std::string> absent{};
  // On this node and its peers, of the folder that has the fewest.
  std::uint64_t fully_synced_copies = 0;
  std::uint64_t persistent_copies = 0;  // those of them that are not ephemeral
  BarrierStatus barriers{};
  bool archive = false;
  bool privileged = false;  // runs as root, or has the capabilities to use other users' files
  bool operator==(const StatusReply&) const = default;
};

// Returns the line that matters: "2 of 2 servers ready, nothing behind, no conflicts".
std::string summary_of(const StatusReply& status);
// Returns "STATE: REASON". A reason may be empty, or begin with the state itself.
std::string state_text(std::string_view state, std::string_view reason);

}  // namespace syncline
