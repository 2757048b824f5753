#pragma once
#include <cstdint>
#include <string>
#include <vector>

#include "node/replica/api/queue_limits.h"
#include "protocol/error.h"

// What happens to the cluster from outside: applications, faults, administrators. A schedule is
// made from a seed, or read from a text file (tests/sim/scenarios/*.txt); either way it prints as
// text, one step a line:
//   <at ms> <node> <verb> <operands>          e.g.   1200 n1 rename a b
namespace syncline::sim {

enum class Verb : std::uint8_t {
  // the application on a node
  write,     // PATH SIZE    truncates and writes new content in place
  put,       // PATH TEXT    the same with a given content (TEXT: one word)
  save,      // PATH SIZE    writes PATH.new and renames it over
  append,    // PATH SIZE
  patch,     // PATH         overwrites some bytes
  sneak,     // PATH         the same, and sets the mtime back
  redate,    // PATH         gives a patched file its former mtime, in a step of its own
  hold,      // PATH MS      writes a half, writes the rest and closes after MS
  linger,    // PATH MS      opens it, appends and closes after MS
  chmod,     // PATH MODE    octal
  chown,     // PATH UID
  touch,     // PATH
  remove,    // PATH         with everything below it
  mkdir,     // PATH         with its parents
  symlink,   // PATH TARGET
  rename,    // PATH TO      replaces a file, not a directory
  swap,      // PATH TO      the two change places, whatever they are
  to_dir,    // PATH         a file becomes a directory with a file in it
  to_file,   // PATH         a directory with all in it becomes a file
  unpack,    // PATH N       that many small files in one new directory
  sparse,    // PATH SIZE    like save, but all zeros after the first line
  link,      // PATH TO      a hard link
  backdate,  // PATH MS      sets the mtime so far back
  protect,   // PATH NAME    a new directory with an access rule of that name
  enclose,   // PATH NAME    the same with mode 700
  erode,     // PATH MS      `rm -r` that removes the access rule first, and the rest after MS
  move_out,  // PATH         moves it out of the folder
  ignore,   // RULES        writes the folder's ignore file; a comma ends each rule ("d/,-_*.tmp,"),
            // _ is a space
  ambush,   // MS           an application races with the next apply within MS
  lock,     // PATH MS      a reader has it open without share-delete
            // the administrator
  restore,  // PATH         the first conflict of PATH
  drop,     // PATH         the first conflict of PATH
  revert,   // PATH         undoes receive-only changes at and below PATH (".": everywhere)
  undelete,  // PATH        restores what was deleted at and below PATH, unless the plan warns
  // the world
  cut,        // PEER         nothing passes
  mute,       // PEER         nothing passes towards PEER
  mend,       // PEER
  reset,      // PEER         the link breaks and comes back
  slow,       // PEER         the link is a hundred times slower until mended
  choke,      // PEER         the link stays up, but carries only control messages until mended
  crash,      // OPS          kill -9 after that many more file operations, or in 50 ms
  power,      // OPS          the same by power loss
  start,      //
  inherit,    // PEER        the folder of a machine that never started gets what PEER's has, as
              // `rsync -a` copies it
  image,      //              a backup of the disk, with the index
  rewind,     //              the machine is set back to its image
  clone,      // PEER         the machine becomes a copy of PEER's, under its own name
  stop,       //              a clean stop
  snapshot,   //            of disk, index and process, whatever the node is doing
  roll_back,  // WHAT       folder, home or both go back to the snapshot, and the node stays down;
              //            or memory: the whole machine does, and goes on
  new_disk,   //              the folder of a node that is down is copied to another disk
  agree,      //              ends all faults, and remembers the tree on which the nodes agree
  clock,      // MS           the wall clock jumps (signed)
  lose,       // MS           watch events are lost, then the watcher says so
  full,       // MS           no space
  broken,     // PATH MS      file operations that name it fail
  rescan,     //
  glitch,     // OPS          one file operation of the node fails, that many from now
  rot,        // PATH         a bit of a file flips, if another node has it whole
  leave,      //
  give_up,    //              the folder, for a while
  take_up,    //
  evict,      // PEER
  verify,     //               reads every file again, and repairs bit rot
  // requests
  wait,     // PATH N    N nodes must have PATH (0: all, -1: a majority); add 10 for durable
  find,     // PATH      fetch on miss
  request,  // N         a barrier for client N / 10; the last digit: 0 reads, 1 writes, 2 uploads
  chunk,    // PATH SIZE the path's client appends after a barrier, unless that refuses
  job,      // PATH      a queue worker waits for PATH (".": for everything), and looks
  drain,    //
  resume,   //
  pause,    //           the folder
  unpause,  //
  // the users of the site, with Conditions::sessions; PATH names a session
  log_in,   // PATH
  visit,    // PATH       rewrites its file
  renew,    // PATH       touches its file
  log_out,  // PATH
  // scenarios
  pass,       // MINUTES      lets the nodes come to rest, and then so much time pass
  settle,     //              runs on until nothing moves any more
  mark,       //              waits, and remembers the tree that a Siege goes back to
  expect,     // PATH TEXT    on every node that is up; "-" for absent, "/" for a directory
  shows,      // PATH TEXT    the same on this node
  conflict,   // PATH TEXT    in every such node's list, restorable
  alarms,     // N          that many mass-change alarms
  conflicts,  // N          that many, open
};

struct Step {
  std::uint64_t at_ms = 0;  // of the schedule; a settle stops that clock
  std::size_t node = 0;
  Verb verb = Verb::write;
  std::string path;         // PATH
  std::string to;           // TO, TARGET, TEXT
  std::int64_t number = 0;  // SIZE, MS, MODE, OPS, PEER, N
};

// The network, clocks and disks during a schedule. Times are drawn uniformly from 0 to their
// maximum, unless stated otherwise.
struct Conditions {
  std::uint64_t latency_us_min = 200,
                latency_us_max = 1000;  // one way; drawn for each message, order kept within a lane
  std::uint64_t rate_bytes_ms = 100'000;
  std::uint64_t lane_bytes_max = 4 << 20;  // of the small and bulk lanes
  std::uint64_t window_bytes = 0;          // of each node's PushWindow; 0: as in the product
  std::uint64_t job_us_max = 1000;         // before, and again after, the call of a job
  std::uint64_t watch_us_max = 2000;       // from a change to its observation
  std::uint64_t skew_ms_max = 0;           // of each wall clock, either way
  std::uint64_t drift_ppm_max = 0;         // either way
  std::uint64_t ambush_per_mille = 0;      // applies that race with an application
  std::uint64_t sync_ms = 200;             // from a change to its group commit
  std::uint64_t no_leases = 0;    // 1: the disks cannot tell whether a file is open for writing
  std::uint64_t no_exchange = 0;  // 1: the disks cannot exchange two names
  std::uint64_t late_nodes = 0;   // the last N nodes join at their first start
  // The node whose folder has that mode, counted from 1.
  std::uint64_t receive_only = 0, send_only = 0;
  std::uint64_t modes_end = 0;  // 1: both become send-receive at the end
  // If 1, nodes may change owners, and the folders belong to the site's user.
  std::uint64_t owners = 0;
  // If 1, a node announces others' writes at once to only one neighbour, as in a large cluster.
  std::uint64_t one_near = 0;
  std::uint64_t many_logs = 0;          // 1: two logs count as many, as if the cluster were old
  std::uint64_t history = 0;            // 1: the nodes keep past versions
  std::uint64_t history_days = 36'500;  // by default for ever, because clocks jump by years
  std::uint64_t sessions = 0;           // 1: the nodes have a second folder, which is disposable
  std::uint64_t rewinds = 0;            // rounds of damage and rewind at the end
  // The node whose application is hostile, counted from 1. Only a Siege judges such a schedule.
  std::uint64_t hostile = 0;
  std::uint64_t disk_bytes = 0;   // 0: endless. Applications may write beyond it
  std::uint64_t mass_change = 1;  // a MassChangeMode
  std::uint64_t mass_change_files = 200;
  // Bit n set: node n runs the next release. It is downgraded at its second start, updated again at
  // its third, and so on.
  std::uint64_t next_release = 0;
  // Bit n set: node n has a Windows disk. The other nodes then sync owners.
  std::uint64_t windows = 0;
  std::uint64_t ephemeral = 0;   // bit n set: node n is ephemeral
  std::uint64_t faultless = 0;   // 1: nothing fails, so the IdlenessChecker watches
  std::uint64_t bad_offers = 0;  // 1: see BadOffers
  std::uint64_t careful = 0;     // 1: applications make no missing parents; see Protection
  QueueLimits queues{};
};

// A field of QueueLimits, its name in a saved schedule, and its largest value when it is shrunk.
struct QueueKnob {
  const char* name;
  std::size_t QueueLimits::* field;
  std::size_t small;
};
inline constexpr QueueKnob kQueueKnobs[] = {
    {"waiting_paths", &QueueLimits::waiting_paths, 24},
    {"burst_reads", &QueueLimits::burst_reads, 4},
    {"passed_over", &QueueLimits::passed_over, 6},
    {"running_reads", &QueueLimits::running_reads, 4},
    {"reads_per_batch", &QueueLimits::reads_per_batch, 3},
    {"debounced_scans", &QueueLimits::debounced_scans, 3},
    {"queued_scans", &QueueLimits::queued_scans, 3},
    {"rechecked_paths", &QueueLimits::rechecked_paths, 3},
    {"scan_backlog", &QueueLimits::scan_backlog, 6},
    {"slice_entries", &QueueLimits::slice_entries, 8},
    {"events_at_once", &QueueLimits::events_at_once, 8},
    {"removed_at_once", &QueueLimits::removed_at_once, 3},
    {"waiting_deletions", &QueueLimits::waiting_deletions, 4},
};

struct Schedule {
  std::uint64_t seed = 0;
  std::size_t nodes = 3;
  Conditions conditions;
  std::vector<Step> steps;  // ascending by at_ms
  // Of a saved scenario: the rules that apply in it, and the rules without which it fails.
  std::vector<std::string> reaches{}, guards{};
  // Treats the loss of unsynced writes after a power loss as a failure. Not part of the text form.
  bool strict = false;
};

Schedule make_schedule(std::uint64_t seed);
// Has five to seven nodes and up to 30 steps, where make_schedule() has three to five and 70.
Schedule make_wide_schedule(std::uint64_t seed);
// Adds rare events: restored images, cloned machines, late joiners, disks without leases or
// exchange, clocks that are years behind, slow links and errors on single files.
Schedule make_rare_schedule(std::uint64_t seed);
// Adds waits, fetches on miss, drains and pauses.
Schedule make_requests_schedule(std::uint64_t seed);
// Has requests right after writes on other nodes, and uploads in chunks that go from node to node.
Schedule make_barrier_schedule(std::uint64_t seed);
// Adds ignore rules, and send-only and receive-only nodes.
Schedule make_held_schedule(std::uint64_t seed);
// Files of this size are texts with a small difference in every line.
constexpr std::int64_t kTextBytes = 400'001;
// Adds large files that are edited in part and travel as deltas. Some get their old mtime back.
Schedule make_large_schedule(std::uint64_t seed);
// Adds bit rot, sporadic disk errors and disks without exchange.
Schedule make_bad_disk_schedule(std::uint64_t seed);
// Adds repeated power losses.
Schedule make_outage_schedule(std::uint64_t seed);
// Has one node whose folder, home or whole machine goes back to a snapshot.
Schedule make_rollback_schedule(std::uint64_t seed);
// Has routine work that must cause no alarm and no conflict: a node is paused or full while an
// import is renamed, and folders move to new disks while another node goes on writing.
Schedule make_upkeep_schedule(std::uint64_t seed);
// Has protected directories with ignored and open files, which are renamed, deleted and restored.
Schedule make_protection_schedule(std::uint64_t seed);
// Has a disposable folder beside the ordinary one, and nodes that are away for hours or months.
Schedule make_absence_schedule(std::uint64_t seed);
// Has five to seven nodes. Some leave, are evicted, or remove the folder for a while.
Schedule make_members_schedule(std::uint64_t seed);
// Has two to seven nodes, some of which join late, and bursts larger than every budget. No faults.
Schedule make_burst_schedule(std::uint64_t seed);
// Adds files of several pieces on slow lines, and receivers that are unreliable for each other.
Schedule make_sharing_schedule(std::uint64_t seed);
// Has small disks, and an application that tries to destroy the uploads beyond a rewind.
Schedule make_hostile_schedule(std::uint64_t seed);
// Applies every kind of change with a fault (Verb::crash or glitch) at each operation in turn.
// `exchange` says whether the disk can exchange two names.
Schedule make_sweep_schedule(Verb fault, bool exchange);
// Gives some nodes Windows disks. Adds case twins, names that Windows cannot hold, locked files and
// changes of owners.
Schedule with_windows(Schedule schedule);
// Turns the history on in most schedules, and adds a rewind to some.
Schedule with_history(Schedule schedule);
// Shrinks a random choice of the QueueLimits, and adds bulk operations that exceed them.
Schedule with_small_limits(Schedule schedule);
// Adds links that stay up but carry no data, from some step until the end.
Schedule with_choked_links(Schedule schedule);
// Removes power losses, and writes that race with an apply.
Schedule make_fair(Schedule schedule);
// Returns the text of the ignore file for the operand of Verb::ignore.
std::string rules_of(const std::string& word);
std::string to_text(const Step& step);
std::string to_text(const Schedule& schedule);
// Parses steps, "nodes N", "seed N", "set CONDITION N", "reaches RULE", "guards RULE", empty lines
// and # comments. Error::invalid names the bad line.
Result<Schedule> parse_schedule(std::string_view text);

}  // namespace syncline::sim
