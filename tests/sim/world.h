#pragma once
#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "protocol/content_hash.h"
#include "protocol/log_head.h"
#include "tests/sim/history.h"
#include "tests/sim/protection.h"
#include "tests/sim/safeguards.h"
#include "tests/sim/schedule.h"

namespace syncline::sim {

inline constexpr std::uint64_t kSecondUs = 1'000'000;

// The simulated clock and its timers. Timers for the same time run in the order they were set.
class EventQueue {
 public:
  std::uint64_t now_us() const { return now_us_; }
  void at(std::uint64_t us, std::function<void()> what) {
    events_.push_back({std::max(us, now_us_), next_++, std::move(what)});
    std::push_heap(events_.begin(), events_.end(), is_later);
  }
  void after(std::uint64_t us, std::function<void()> what) { at(now_us_ + us, std::move(what)); }
  void run_until(std::uint64_t us) {
    while (!events_.empty() && events_.front().us <= us) {
      std::pop_heap(events_.begin(), events_.end(), is_later);
      const Event first = std::move(events_.back());
      events_.pop_back();
      now_us_ = std::max(now_us_, first.us);
      first.what();
    }
    now_us_ = us;
  }
  // Moves the clock without running anything. The timers in between then run late, and only once.
  void leap(std::uint64_t us) { now_us_ += us; }

 private:
  struct Event {
    std::uint64_t us = 0, number = 0;
    std::function<void()> what;
  };
  static bool is_later(const Event& a, const Event& b) {
    return std::pair(a.us, a.number) > std::pair(b.us, b.number);
  }

  std::uint64_t now_us_ = 0, next_ = 0;
  std::vector<Event> events_;  // a heap, the next first
};

struct Violation {
  std::string checker;
  std::string text;
};

// A version of a file that an apply has taken out of a node's tree.
struct ReplacedFile {
  std::size_t node = 0;
  std::string path;
  Content content;
  std::uint64_t setbacks = 0;  // the node's power losses and disks until then
  std::uint64_t shown_us = 0;  // for how long since an apply had put it there; 0 if none has
  bool is_overruled = false;   // by a rewind
  bool synced = false;
};

struct Stats {
  std::uint64_t messages = 0, bytes = 0;  // delivered
  std::uint64_t gossip = 0;               // of them, digests
  std::uint64_t steps = 0, jobs = 0, applies = 0, reads = 0, crashes = 0, refusals = 0,
                ambushes = 0, renames = 0, damaged = 0;
  std::uint64_t relayed_extensions = 0;  // entries of the next release that an older node sent
  std::uint64_t converged_us = 0;        // from the end of the schedule
  std::uint64_t writes = 0, conflicts = 0;
  std::uint64_t kept_versions = 0, rewinds = 0;                           // that were checked
  std::uint64_t holds = 0, enlarged_disks = 0, unverified_disks = 0;      // at the end of a Siege
  std::uint64_t seen_after_barriers = 0, chunks = 0, refused_chunks = 0;  // that were checked
  std::uint64_t staying_requests = 0, seen_by_jobs = 0;                   // likewise
  std::uint64_t rollbacks = 0, agreed_paths = 0;                          // see Agreements
  std::uint64_t ended_sessions = 0;                                       // that had to stay ended
  std::uint64_t shared_pieces = 0, bad_offers = 0, bad_pieces = 0;        // see BadOffers
  std::uint64_t protected_files = 0, undeleted = 0;                       // see Protection
  std::set<Safeguard> safeguards;                                         // that have acted
  // Counts unsynced writes that were lost after a power loss, although the disk had kept them.
  std::uint64_t losses = 0;
};

struct Outcome {
  std::vector<Violation> violations;
  std::uint64_t trace_hash = 0;
  Stats stats;
  std::vector<std::string> trace;  // if asked for
};

// The state that all parts of one simulation share.
struct World {
  explicit World(const Schedule& s, bool tracing)
      : schedule(s), conditions(s.conditions), trace_on(tracing), hash_key(Key32{}) {
    history.with_modes = conditions.windows == 0;
  }

  void trace(const std::string& line);
  // Adds to the trace hash. The value may depend only on the schedule (DeterminismTest).
  void mix(std::uint64_t value) { trace_hash = (trace_hash ^ value) * 0x100000001b3; }
  void mix(std::string_view bytes);
  void violation(std::string checker, std::string text);
  // Reports a violation about `write`. If a power loss excuses it and the schedule is not strict,
  // it only counts in Stats::losses.
  void judge(const Write& write, std::string checker, std::string text);
  // Call at the end of a run.
  Outcome take_outcome() { return {violations, trace_hash, stats, std::move(trace_lines)}; }

  const Schedule& schedule;
  Conditions conditions;
  EventQueue queue;
  History history;
  Stats stats;
  Safeguards safeguards{*this};
  Protection protection;
  std::vector<Violation> violations;
  std::map<ActorId, LogSigner> next_release_actors;
  std::vector<ReplacedFile> replaced;
  std::uint64_t latest_wall_ms = 0;  // that any replica has read
  // By node: when the scan after the last start or stop of its folder ended; absent until then.
  std::map<std::size_t, std::uint64_t> watched_since_us;
  std::set<ActorId> windows_actors;
  std::set<ActorId> reverted_actors;  // they cannot help using dots twice
  std::set<Hash128> rotten;           // contents that nobody wrote
  std::uint64_t trace_hash = 0xcbf29ce484222325;
  bool trace_on;
  std::vector<std::string> trace_lines;
  HashKey hash_key;
  std::uint64_t last_activity_us = 0;  // of anything but gossip
  // When the last Verb::pass ended, or 0. Nodes may have forgotten what was deleted before that.
  std::uint64_t passed_us = 0;
};

}  // namespace syncline::sim
