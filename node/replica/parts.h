#pragma once
// What the replica keeps of a path, a content, a peer and a question while it is busy with them,
// and the bounds of it all. For replica*.cpp only.
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/replica/path_key.h"
#include "node/replica/replica.h"
#include "protocol/limits.h"
#include "protocol/messages.h"

namespace syncline {

namespace tuning {
inline constexpr std::size_t works_max = 4096;  // paths being brought up to date at once
inline constexpr std::size_t applying_bytes_max =
    16
    << 20;  // of them, contents that jobs are writing: with more, what brings others is left unread
inline constexpr std::size_t apply_cost_bytes = 16 << 10;  // each of them counts for so much more
inline constexpr std::size_t ahead_bytes_max =
    16
    << 20;  // pushed to a peer that has not said to have them: with more, no further files are read
inline constexpr std::uint64_t ahead_ms_max = 500;        // but not for a peer that takes longer
inline constexpr std::size_t ahead_part_bytes = 1 << 20;  // of that, what is heard of at once,
inline constexpr std::size_t ahead_parts_max = 64;        // unless there are so many parts
inline constexpr std::size_t announce_bytes =
    1 << 20;  // after as much of its writing a peer is told at once that it has come
inline constexpr unsigned backlog_slices =
    8;  // of 256 pending paths, looked through in one step for what can be begun
inline constexpr unsigned intents_max =
    2 * works_max;                                // of this run's works, and of the one's before
inline constexpr std::size_t bulk_works_max = 4;  // of those, contents too large for one message
inline constexpr std::size_t held_bytes_max = 64 << 20;  // contents and deltas in memory for them
inline constexpr std::size_t bulk_credit_bytes =
    16 << 20;  // asked of a peer and not come yet: three round trips of 1 Gbit/s and 40 ms: what is
               // lost takes one more, and so does the asking
inline constexpr std::size_t asked_at_once_bytes =
    1 << 20;  // of a large content: to be woken costs the peer as much as to read a piece
inline constexpr std::size_t written_at_once_bytes =
    2 << 20;  // of what came while the pieces before were written
inline constexpr std::size_t unwritten_bytes =
    32 << 20;  // of one content: asked for, and not on disk yet
inline constexpr std::size_t small_wants_max = 256;  // asked for and not yet come, a peer
inline constexpr std::size_t serving_max = 8192;     // reads under way for a peer
inline constexpr std::size_t delta_cache_bytes = 64 << 20;
inline constexpr std::size_t entries_bytes = 512 * 1024;  // about, in one Entries message
inline constexpr std::size_t renames_max = 2;             // of directories, at once
inline constexpr std::size_t rename_paths_max = 65'536;   // in one that moves as a whole
inline constexpr std::size_t rename_slice = 512;          // of them, a tick
inline constexpr std::uint64_t rename_patience_ms = 500;  // for which no more is heard of one,
inline constexpr std::uint64_t rename_ms_max = 5'000;     // and for which it holds anything up
inline constexpr std::size_t context_max =
    128;  // actors that a new version's context may name; with more,
inline constexpr std::size_t context_kept = 96;  // so many stay
inline constexpr std::size_t problems_max = 1000;
inline constexpr std::uint64_t unread_ms =
    15'000;  // before what could not be looked at is looked at again
inline constexpr std::size_t retries_max = 16384;
inline constexpr std::size_t stuck_max =
    2 * retries_max;  // of those, and of what waits for room on the disk
inline constexpr std::size_t stuck_seen_max = 1024;  // of them looked at in a measurement
inline constexpr std::size_t probes_max = 4096;
inline constexpr std::size_t disturbed_max = 8192;
inline constexpr std::size_t suspects_max = 16384;
inline constexpr std::size_t replaced_max = 4096;     // versions overwritten here, remembered
inline constexpr std::size_t late_reports_max = 256;  // remembered, so that none counts twice
inline constexpr std::uint64_t announce_ms = 100;
inline constexpr std::uint64_t gap_ms =
    250;  // a gap this old is asked for, even where a push is on its way
inline constexpr std::uint64_t claim_ms_max =
    60'000;  // before what was left out of a log is asked for anew
inline constexpr std::uint64_t foreign_gap_ms =
    2'000;  // the same of a linked member's own, asked of another
inline constexpr std::uint64_t digest_ms = 15'000;
inline constexpr std::uint64_t settled_ms =
    1'000;  // with nothing new for so long, the others have most likely the same
inline constexpr std::uint64_t unsettled_ms = 5'000;  // for which a digest waits for that, at most
inline constexpr std::uint64_t want_timeout_ms = 10'000;
inline constexpr std::uint64_t want_expiry_ms = 60'000;  // also where others' pieces keep coming
inline constexpr std::uint64_t relay_timeout_ms =
    3'000;  // without a piece from the one before in line
inline constexpr std::uint64_t relay_patience_ms =
    2'000;  // for which a question waits for more of what is on its way here
inline constexpr std::uint64_t relay_unheard_ms = 500;  // the same for its record to come
inline constexpr std::uint32_t relay_rtt_ms =
    10;  // by which the one before in line may be further away
inline constexpr std::size_t relays_max = 1024;  // such questions
inline constexpr unsigned spared_times = 5;      // that a deletion waits for copies of its file,
inline constexpr std::uint64_t spare_again_ms = 50;  // first for so long
inline constexpr std::uint64_t retry_min_ms = 50, retry_max_ms = 5'000;
inline constexpr std::uint64_t
    room_ms = 2'000,
    room_ms_max = 60'000;  // before a full disk is asked again what it has room for
inline constexpr unsigned vain_tries =
    7;  // that something here was in the way of a version, before it is told and waited for no more
inline constexpr std::uint64_t start_grace_ms =
    3'000;  // a member not linked this long after the start, or after a majority was, is
            // unreachable
inline constexpr std::uint64_t hearing_ms =
    60'000;  // after a loss of power: for the members to tell what they know
inline constexpr std::uint64_t refused_ms = 10'000;    // before a refused actor is asked for again
inline constexpr std::int64_t clock_step_ms = 10'000;  // by which a clock was set, not drifted
inline constexpr std::uint64_t offer_ms =
    10'000;  // before a member that has not said that it counts on this node is told again
inline constexpr std::uint64_t lag_ms = 250;  // how often it is measured
inline constexpr std::uint64_t lag_unready_ms =
    50;  // the same while a balancer waits for this node
inline constexpr std::uint64_t settle_ms =
    50;  // how often it is seen whether a peer can be told that all is here
inline constexpr std::size_t pending_seen_max =
    256;  // looked through for that; with more pending it is not
inline constexpr std::size_t promised_seen_max =
    4096;  // the same for whose they are, while a member that takes no readers has written some
// How long balancers may take to notice that a node is leaving. The checks that `syncline lb`
// prints come every second, the app server in between keeps an answer for one, and who is cut off
// notices it by itself up to half a second later than the others.
inline constexpr std::uint64_t leave_ms = 3'500;
inline constexpr std::uint64_t probe_ms = 60'000;        // for which a member remembers to answer
inline constexpr std::uint64_t probe_again_ms = 20'000;  // before it is asked again
}  // namespace tuning

// Under this name the index says that a folder has been scanned to the end once.
inline std::string scanned_name(FolderId folder) { return "scanned/" + std::to_string(folder); }

// The wall clock, less the monotonic one: it changes where somebody sets the clock.
inline std::int64_t clock_ms(const Now& now) {
  return static_cast<std::int64_t>(now.wall_ms) - static_cast<std::int64_t>(now.mono_ms);
}

// What may wait for long does so without the rest of the message that it came in.
inline void part_from_message(std::optional<SharedBytes>& bytes) {
  if (bytes) bytes = SharedBytes(Bytes(*bytes));
}
inline std::size_t bytes_of(const std::optional<SharedBytes>& bytes) {
  return bytes ? bytes->size() : 0;
}

// One path on its way to its live version.
struct Work {
  Record target{};
  std::optional<SharedBytes> bytes{};        // the content, when in memory
  std::optional<SharedBytes> delta{};        // from target.base
  NodeId from{};                             // who told us of it: asked first
  std::vector<std::string> local_sources{};  // paths here with this content, not tried yet
  bool local_asked = false, delta_asked = false, taking_tried = false;
  bool bulk = false;
  std::uint64_t since_ms = 0;  // known and not on disk
  bool versions_asked = false;
  bool applying = false;
  std::size_t load = 0;  // of the apply under way, counted in applying_bytes
  bool again = false;    // an observation was put off: look again at the end
  bool remade =
      false;  // another apply has made the directory that this one deletes, before or after
  DiskState expected{};      // given to the apply under way
  std::string taken_from{};  // the path whose file that apply moves here; its own work waits for
                             // the outcome
  bool keep_displaced = false;
  std::optional<unsigned> slot{};  // of the intent written before the apply
  std::shared_ptr<const Signature> signature{};
  // What came for this path while it was being worked on.
  std::optional<SharedBytes> next_bytes, next_delta{};
  Dot next_dot{};
  NodeId next_from{};
};

// A directory that was renamed elsewhere, and is to be here (rename.cpp).
struct Rename {
  enum class Step : std::uint8_t {
    hearing,   // of what was in it
    checking,  // whether all of it has moved
    moving,    // `job` is at it
    filing,    // the index follows
  };
  FolderId folder = 0;
  std::string from{}, to{};
  std::uint64_t heard_ms = 0, until_ms = 0;
  std::size_t heard = 0;
  std::int64_t changed_ns = 0;  // what was last, by its ctime
  std::uint64_t durable_batch =
      0;  // once that is durable, so is all that this node has put there; 0: it is in any case
  Step step = Step::hearing;
  bool gone = false;     // the old name's deletion has come
  std::string cursor{};  // of the check
  std::shared_ptr<std::vector<KnownFile>> inside =
      std::make_shared<std::vector<KnownFile>>();  // by old names; not changed while the job has it
  std::vector<OnDisk> shown{};                     // as what they come out at the new ones
  JobId job = 0;
  std::optional<unsigned> slot{};  // in the index
  std::size_t filed = 0;
  bool seen = false;  // something was looked at meanwhile, and not taken
};

// A version heard of, to be brought to disk once its whole message has been read.
struct Accepted {
  PathKey key;
  bool is_directory;
  Dot dot;
  NodeId from;
  std::optional<SharedBytes> bytes, delta;
};

struct Pass {                // over the pending list
  std::string cursor;        // where it stands
  bool missed = false;       // it met a path that could not be started
  bool crowded = false;      // one that is not merely large
  bool removing = false;     // it begins deletions, too
  std::size_t left = 0;      // deletions met by a pass that does not
  std::size_t roomless = 0;  // paths met that the disk has no room for
};

// What came for a path that has not been looked at: before the first scan is over nothing is done
// to such a one.
struct Awaited {
  NodeId from;
  std::optional<SharedBytes> bytes, delta;
  Dot dot;
};

// One content being pulled from peers, for a Work or for the kept versions.
struct Fetch {
  enum class For : std::uint8_t { work, version } purpose = For::work;
  PathKey path{};
  Hash128 hash{};
  std::uint64_t size = 0;
  Hash128 base{};  // delta wanted
  Encoding encoding = Encoding::raw;
  NodeId peer{};             // being asked
  NodeId first{};            // who told of it: asked before anybody else but the one before in line
  bool in_line = false;      // `peer` is that one (relay.cpp)
  std::set<NodeId> tried{};  // in vain
  std::set<NodeId> refused{};       // of those, the ones that said that they do not have it
  std::uint64_t total = 0;          // of what is transferred: size, or the delta's once known
  std::uint64_t asked = 0;          // offset up to which it has been asked for
  std::uint64_t written = 0;        // bytes staged, without a gap from the start on
  std::set<std::uint64_t> later{};  // offsets of pieces staged beyond
  std::map<std::uint64_t, SharedBytes>
      arrived{};                          // pieces that wait until others are written, by offset
  std::vector<std::uint64_t> writing{};   // offsets of those
  Bytes delta{};                          // collected
  std::vector<std::uint64_t> want_ids{};  // asked and not answered
  std::uint64_t progress_ms = 0;
  bool progress_known = false;  // StageProgress has come
  bool finishing = false;
  bool failed = false;       // the disk did not take a piece,
  bool full = false;         // for lack of room
  std::uint64_t serial = 0;  // no two fetches have the same
  bool is_bulk() const { return encoding == Encoding::raw && size > limits::range_bytes; }
};
struct FetchJob {
  Hash128 hash;
  std::uint64_t serial = 0;
};

struct VersionJob {  // looking for a conflict's bytes, or copying them from a file here
  Conflict entry;
  bool copying = false;
};

struct WantRef {
  Hash128 hash;
  std::uint64_t offset = 0;
  std::uint32_t length = 0;
  std::uint64_t forgotten_ms =
      0;  // since when its answer is of no use: it is owed all the same; 0: it is of use
};

inline constexpr std::uint32_t kRttUnknown = UINT32_MAX;

// What has been pushed to a peer and not been heard of from it, in few parts however much that is.
struct Ahead {
  struct Part {
    std::uint64_t upto = 0;  // once this version has been heard of,
    std::size_t bytes = 0;   // these have arrived
  };
  std::deque<Part> parts{};
  std::size_t bytes = 0;       // of all
  std::uint64_t since_ms = 0;  // nothing has been heard of them
};

struct Peer {
  NodeId node{};
  std::string name{};
  bool greeted = false;                // its Hello has come
  std::uint32_t protocol_version = 0;  // negotiated by the Hellos
  bool clock_behind = false;           // its clock is far behind ours
  std::int64_t clock_ms = 0;           // its wall clock, less our monotonic one
  bool ready = false;
  bool near = false;      // told at once of what others write
  bool told_fit = false;  // what our last Hello or Announce said of us
  ActorId told_actor{};   // the same
  std::uint64_t echo_id = 0,
                offer_again_ms =
                    0;  // of the question whose answer says that it counts on us; 0: none is out
  bool counts_us = false;
  bool pushing = true;          // our own versions go to it as they are made; else it asks
  std::uint64_t push_from = 0;  // while pushing: all above this has been given to its lane
  Ahead ahead{};
  std::size_t unanswered_bytes =
      0;                // of what it has written, since it was told how far that has come
  ActorId push_lost{};  // whose pushes it has said not to have sent: what lacks of them is asked
                        // for at once
  std::uint64_t put_off_after = UINT64_MAX,
                put_off_until_ms = 0;  // a Need answered by what is pushed
  ActorId actor{};
  VersionVector vector{};     // as announced
  std::set<ActorId> leads{};  // of whom it had more than this node when that was heard: all of whom
                              // it still has more are among them
  VersionVector start_vector{};  // of its Hello, later of when it began to count on us: what being
                                 // caught up with it means
  VersionVector announced{};     // what we told it
  std::uint64_t announce_at = 0, digest_at = 0, digest_by = 0;
  std::map<std::uint64_t, WantRef> wants{};  // by id
  std::uint64_t owed_bytes = 0;              // of them
  std::uint64_t lane_progress_ms[2] = {};    // when a small, a bulk piece came last
  std::vector<Want::Item> outbox{};          // wants of this step
  std::size_t serving = 0;
  std::uint32_t rtt_ms = kRttUnknown;
};

inline constexpr const char* kNoSpace =
    "no space left on this node for it; free some";  // a problem
inline constexpr std::string_view kUnfiled =
    "what lost here cannot be kept: ";  // begins the problem of a conflict

struct Claim {  // on an actor's log up to there, of which parts were left out: it counts once
                // `needs` are held, too (claims.cpp)
  std::uint64_t upto = 0;  // 0: asked for anew
  std::uint64_t seen = 0;  // of what is in the index already; saved with it
  VersionVector needs;
  std::uint64_t until_ms = 0, wait_ms = 0;
};

struct CachedDelta {
  Hash128 base, hash;
  SharedBytes bytes;
};

struct Stream {  // a Need under way
  NodeId peer;
  std::uint64_t after = 0;
  std::uint64_t since_ms = 0;
};

struct Serving {
  NodeId peer;
  std::uint64_t id = 0;
  FolderId folder = 0;
  std::string path;  // empty: a kept version
  Hash128 hash;
  std::uint64_t total = 0, offset = 0;
  std::uint32_t size = 0;
  bool second_try = false;
  bool staged = false;  // out of what is on its way to this node
};
// A question that waits for bytes which are on their way to this node.
struct Relay {
  NodeId peer;
  Want::Item item;
  std::uint64_t until_ms = 0;
};
struct Publishing {
  Observation observation;
  bool at_start = false;
  Hash128 base;
  bool again = false;  // it was looked at since
};                     // waits for its delta

struct LocalProbe {
  NodeId peer;
  Probe probe;
  std::uint64_t durable_batch = 0;
  std::uint64_t expires_ms = 0;
  bool never = false;  // this node will not show it
};
struct Settling {  // a peer's Settle, not answered yet
  std::uint64_t id = 0;
  VersionVector vector{};
  std::vector<FolderId> folders{};
};
struct Drain {
  DrainView::Phase phase = DrainView::Phase::off;
  std::uint64_t round = 0;      // of the questions under way; 0: none
  std::uint64_t asked_seq = 0;  // of this node, when it began
  std::uint64_t left_ms = 0;    // when readers were told to go
  std::set<NodeId> have{};      // of this round
};
struct Wait {
  PathKey path{};
  WaitGoal goal{};
  Dot dot{};
  Hlc hlc{};
  std::set<NodeId> asked{}, have{}, absent{};
  std::set<NodeId> never{};  // said that they will not have it
  std::uint64_t own_durable_batch = 0;
  bool begun = false;  // no: the version that it is about is being made
  std::uint64_t ask_again_ms = 0;
  bool over = false, done = false;
};

struct Doubt {  // a file whose bytes the disk may lack
  DiskState known;
  bool mended = false;  // it was brought again, and is in doubt again
  std::uint64_t durable_batch =
      0;  // with which it is durable; 0: it has neither been read from the disk nor written anew
};

struct Intent {  // of a run before: what it was about to bring to disk
  Record target;
  unsigned slot = 0;
};

// Which applies have ended, counted: a look that was begun before tells nothing of what they
// changed.
struct Disturbed {
  std::uint64_t self = 0, below = 0;
  std::uint64_t aside = 0;    // the same as `self`, of what did not wait for looks at the path
  std::uint64_t doubted = 0;  // since when something has been seen below this file
};

// A pass over the folder's entries that brings `held` up to date.
struct Sweep {
  std::string cursor;
  bool release = false;  // sets free, too, what is not ignored any more
};

struct Drop {  // of a kept version
  std::uint64_t at_ms = 0;
  bool under_way = false;
};

struct Shortage {                    // a folder's disk has refused something (room.cpp)
  std::uint64_t room = UINT64_MAX;   // for what is begun until it is asked again
  std::uint64_t least = UINT64_MAX;  // the smallest that waits for more
  std::uint64_t ask_ms = 0, wait_ms = tuning::room_ms;
  JobId job = 0;          // that asks
  bool misled = false;    // something found no room where there was to be some: a quota, perhaps
  std::string refusal{};  // why it takes nothing at all
};

struct Unsynced {
  std::uint64_t batch = 0, wall_ms = 0;
};

// How far this node is behind, as measured last.
struct Lag {
  std::uint64_t due_ms = 0;
  bool stale = false;        // something has happened since it was measured
  bool behind_start = true;  // by something that was known when the links came up, or the others
                             // began to count on us; until confirmed
  std::uint64_t missing = 0, missing_promised = 0;
  VersionVector mark{};  // what was known to be missing at mark_ms and still is in part
  std::uint64_t mark_ms = 0;
  std::map<FolderId, FolderLag> folders{};  // `changes` is what is to be left out
  PathKey seen{};                           // of what is stuck, the last that was looked at
};

}  // namespace syncline
