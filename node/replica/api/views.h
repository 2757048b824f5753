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
  std::uint64_t changes = 0;    // paths that are yet to be applied, except those that keep failing
  std::uint64_t behind_ms = 0;  // how long the oldest of those changes has been known
  std::uint64_t full = 0;       // paths that wait for disk space
};

// Whether the load balancer may send users to this node, and if not, why.
struct Readiness {
  enum class State : std::uint8_t {
    ready,
    draining,  // being taken out of service, but ready until another member has all its files
    drained,
    starting,     // scanning for the first time, or looking for the other members
    catching_up,  // behind by more than ReadyLimits, or not caught up since the start
    cut_off,      // connected to less than half of the servers
    stopped,      // needs an administrator
    paused,       // an administrator has paused a folder
  } state = State::starting;
  std::string reason{};          // empty if ready
  std::uint64_t missing = 0;     // changes that peers have and this node lacks
  std::uint64_t missing_ms = 0;  // how long some of those changes have been missing
  std::vector<FolderLag> folders{};
  bool takes_readers() const { return state == State::ready || state == State::draining; }
};

// The progress of Replica::drain(), which takes this node out of service without losing uploads.
struct DrainView {
  enum class Phase : std::uint8_t {
    off,
    replicating,  // still ready; waits until another member has everything
    leaving,      // not ready; waits until another member has the last uploads, too
    drained,
  } phase = Phase::off;
  // The other members: those that have all of this node's files, those that do not yet, and those
  // that are not connected.
  std::vector<NodeId> have{}, lacking{}, absent{};
  bool for_good = false;       // this node's copy of the files will be discarded after the drain
  bool keeps_history = false;  // with `for_good`: no remaining member has the past versions yet
  // In Phase::replicating, with several folders: those that another member has confirmed already.
  std::vector<FolderId> drained_folders{};
};

// The state of one other member, for `syncline status`.
struct PeerView {
  NodeId node;
  std::string name;
  bool linked = false;
  bool ready = false;
  std::uint64_t behind = 0;  // changes that this node has and the peer has not confirmed
  std::uint64_t ahead = 0;   // changes that the peer has and this node lacks
  NodeRole role{};
};

// How the files of a member compare with those of this node.
enum class ComparisonResult : std::uint8_t {
  unknown,    // the member was not connected when the comparison began
  comparing,  // the answer is not complete yet
  same,
  changing,  // changes have kept the versions apart for too long, or the member did not answer
  diverged,  // the files differ, although both nodes have received all changes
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

// The answer to `syncline explain`: whether a path is synced on this node, and if not, why.
struct PathView {
  PathReason reason = PathReason::unknown;
  // One line of further explanation, or "". If the path has nothing to wait for (is_settled()),
  // this says why the node refuses some peer's changes, because those may concern the path.
  std::string detail{};
  std::uint64_t since_wall_ms = 0;  // 0: unknown
};

// A path that an application has changed a long time ago, and that has still not been read.
struct LongWait {
  static constexpr std::size_t kMaxListed = 8;  // of one folder
  std::string path;
  std::uint64_t since_ms = 0;  // monotonic
  bool is_open = false;  // true: the file is still open for writing; false: its read is overdue
};

// A path that deliberately differs from the cluster, for example in a receive-only folder.
struct HeldView {
  std::string path;
  Held held = Held::no;  // unapplied or unpublished
};

// How many members must have a version for Replica::start_wait() to succeed.
struct WaitGoal {
  // `all` are the members in service. `connected` also includes those that are not ready.
  enum class Who : std::uint8_t { all, majority, count, connected } who = Who::all;
  std::size_t count = 0;
  bool durable = false;     // the version must survive a power loss
  bool passive = false;     // only measures the delay; the members do not prioritize the file
  bool catches_up = false;  // first asks the other members, which may have written a later version
  bool whole_folder = false;      // the empty path stands for the folder's root directory
  bool needs_other_copy = false;  // another member that stays must be among those that have it
  // Waits for the members' versions at and below the path, not for their disks. A member counts
  // once its versions have arrived and it knows this node's. For a command that decides by them.
  bool versions_only = false;
  // Fails for a directory with files that this server withholds since it joined; see OldFiles.
  bool covers_old_files = false;
  bool is_strict = false;  // `all` also includes the connected members that are catching up
  // The members that are not meant to sync the folder. They are neither waited for nor listed.
  std::vector<NodeId> declined{};
};

// The progress of Replica::start_wait().
struct WaitView {
  bool over = false;
  bool done = false;            // the goal is reached
  std::vector<NodeId> have;     // the members that have the version, this node included
  std::vector<NodeId> lacking;  // asked, no answer yet
  std::vector<NodeId> absent;   // not connected, not ready, or will never have the version
  std::vector<NodeId> never{};  // those of `absent` whose disks cannot hold the path
  bool is_missing = false;      // this node has caught up, and there is no such path
  bool is_subtree = false;      // the wait covers everything below a directory
  // For a subtree: this node has checked its own disk, and whether some path stays different there.
  bool is_checked_here = false, differs_here = false;
  std::string refusal{};  // why the wait has failed on this node itself, or ""
};

// The progress of Replica::start_find(), which fetches a requested file that is missing here.
struct FindView {
  enum class State : std::uint8_t {
    under_way,
    here,         // the current version is on this disk now
    nowhere,      // every member has said "no" since the find began
    unavailable,  // a member could not be asked, or the bytes do not arrive
  };
  State state = State::under_way;
  std::vector<NodeId> silent;  // the members that gave no answer, this node included
};

}  // namespace syncline
