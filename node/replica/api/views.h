#pragma once
// What a Replica reports about itself. Plain values.
#include <string>
#include <vector>

#include "protocol/messages.h"
#include "protocol/path_reason.h"
#include "protocol/problem_kind.h"
#include "storage/index/index.h"

namespace syncline {

// How far this node is behind in one folder.
struct FolderLag {
  FolderId folder = 0;
  std::uint64_t changes = 0;    // pending paths, without the stuck ones
  std::uint64_t behind_ms = 0;  // how long the oldest has been known
  std::uint64_t full = 0;       // paths that wait for disk space
};

// Whether the balancer may send readers here.
struct Readiness {
  enum class State : std::uint8_t {
    ready,
    draining,  // ready until another member has everything that this node has
    drained,
    starting,     // scanning for the first time, or looking for the other members
    catching_up,  // behind by more than ReadyLimits, or not caught up since the start
    cut_off,      // linked to less than half of the servers
    stopped,      // needs an administrator
    paused,       // an administrator has paused a folder
  } state = State::starting;
  std::string reason{};          // empty if ready
  std::uint64_t missing = 0;     // log entries that peers have and this node lacks
  std::uint64_t missing_ms = 0;  // how long some entries have been missing
  std::vector<FolderLag> folders{};
  bool takes_readers() const { return state == State::ready || state == State::draining; }
};

// The progress of Replica::drain().
struct DrainView {
  enum class Phase : std::uint8_t {
    off,
    spreading,  // still ready; waits until another member has everything
    leaving,    // not ready; waits until another member has the last uploads, too
    drained,
  } phase = Phase::off;
  std::vector<NodeId> have{}, lacking{}, absent{};  // the other members; absent: not linked
  bool for_good = false;                            // see Replica::drain()
  bool keeps_history = false;  // for good, and no member that stays has its past versions yet
};

struct PeerView {
  NodeId node;
  std::string name;
  bool linked = false;
  bool ready = false;
  std::uint64_t behind = 0;  // log positions that this node has and the peer has not announced
  std::uint64_t ahead = 0;   // log positions that the peer has and this node lacks
  NodeRole role{};
};

// How the files of a member compare with those of this node.
enum class ComparisonResult : std::uint8_t {
  unknown,    // it was not linked when the comparison began
  comparing,  // the answer is not complete yet
  same,
  changing,  // changes are on their way, or it did not answer
  diverged,  // other files, although neither of the two lacks a change
};

// A large file that is being fetched.
struct TransferView {
  FolderId folder = 0;
  std::string path;
  std::uint64_t size = 0, done = 0;  // bytes
  NodeId peer;
};

struct ProblemView {
  FolderId folder = kClusterFolder;
  std::string path;  // empty: the problem concerns the whole node
  std::string text;
  std::uint64_t since_wall_ms = 0;
  ProblemKind kind = ProblemKind::stuck_path;
};

// Why a path is as it is on this node.
struct PathView {
  PathReason reason = PathReason::unknown;
  // One line, or "". With a settled reason: why this node refuses some peer's records.
  std::string detail{};
  std::uint64_t since_wall_ms = 0;  // 0: unknown
};

// A path that differs from the cluster because of the folder's mode.
// A changed path that has not been read for a long time.
struct LongWait {
  std::string path;
  std::uint64_t since_ms = 0;  // monotonic
  bool is_open = false;        // otherwise its read is overdue
};

struct HeldView {
  std::string path;
  Held held = Held::no;  // unapplied or unpublished
};

// How many members must have a version for a wait to succeed.
struct WaitGoal {
  enum class Who : std::uint8_t { all, majority, count } who = Who::all;
  std::size_t count = 0;
  bool durable = false;     // the version must survive a power loss
  bool passive = false;     // only measures: the members do not hurry
  bool catches_up = false;  // the latest version may have been written on another member
};

struct WaitView {
  bool over = false;
  bool done = false;            // the goal is reached
  std::vector<NodeId> have;     // this node included
  std::vector<NodeId> lacking;  // asked, no answer yet
  std::vector<NodeId> absent;   // not linked, not ready, or will never have the version
  std::vector<NodeId> never{};  // those of `absent` whose disks cannot hold the path
  bool is_missing = false;      // this node has caught up, and there is no such path
};

// The progress of fetch on miss for one path.
struct FindView {
  enum class State : std::uint8_t {
    under_way,
    here,         // the live version is on this disk now
    nowhere,      // every member has said "no" since the find began
    unavailable,  // a member could not be asked, or the bytes do not arrive
  };
  State state = State::under_way;
  std::vector<NodeId> silent;  // the members that gave no answer, this node included
};

}  // namespace syncline
