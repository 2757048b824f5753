#pragma once
#include <map>
#include <set>

#include "node/replica/peers/gossip.h"
#include "node/replica/queries/lookups.h"

namespace syncline::core {

inline constexpr std::size_t kMaxFinds = kMaxUrgentPaths;
// After this many misses of a path within kMissWindowMs, further readers get a cached "nowhere".
// Not after the first: a client may check that a name is free, upload to it, and read it back.
inline constexpr unsigned kMissesUntilCached = 8;
inline constexpr std::uint64_t kMissWindowMs = 1000;
// How long a find waits for the close of a file that its writer still has open.
inline constexpr std::chrono::seconds kOpenFileWait{2};

// The asking side of fetch on miss. See Replica::start_find().
//
// An answer holds for the moment at which it was given, so a later reader must not share it. A path
// therefore has up to two finds: the active one, and a queued one for all who came since.
class Finds {
 public:
  Finds(Env& env, const MemberIds& members, Gossip& gossip, Trees& trees, Lookups& lookups)
      : env_(env), members_(members), gossip_(gossip), trees_(trees), lookups_(lookups) {}

  Result<std::uint64_t> start(const PathKey& key, std::vector<NodeId> members);
  FindView view(std::uint64_t id) const;
  void end(std::uint64_t id);
  bool idle() const { return active_.empty(); }

  void on_path_changed(const PathKey& key);
  void on_link_up(const NodeId& peer);
  void tick();
  std::uint64_t next_tick_ms() const;

 private:
  using State = FindView::State;
  struct Find {
    std::uint64_t id = 0;
    PathKey key;
    std::vector<NodeId> members;  // without this node
    std::uint64_t deadline_ms = 0;
    State state = State::under_way;
    bool queued = true;
    bool asked_disk = false, asked_members = false, expedited = false;
    std::set<NodeId> waiting{};   // have not answered yet; this node until it has read the path
    std::set<NodeId> silent{};    // could not be asked, or cannot say
    std::vector<Dot> reported{};  // live versions that peers have
    std::map<NodeId, Request> requests{};
    std::optional<std::uint64_t> awaits_close_until_ms{};
  };
  struct Misses {
    std::uint64_t until_ms = 0;
    unsigned count = 0;
  };

  void activate(Find& find);
  void advance(Find& find, bool index_is_current = false);
  void ask(Find& find, const NodeId& member);
  void ask_disk(Find& find);
  // `node` is a peer, or this node for an answer from its disk.
  void on_answer(Find& find, const NodeId& node, const Result<LookupAnswer>& answer);
  void finish(Find& find, State state);
  void count_miss(const PathKey& key);

  Env& env_;
  const MemberIds& members_;
  Gossip& gossip_;
  Trees& trees_;
  Lookups& lookups_;
  std::map<std::uint64_t, Find> finds_;
  std::map<PathKey, Find*> active_, queued_;
  std::map<PathKey, Misses> misses_;
  std::uint64_t last_id_ = 0;
};

}  // namespace syncline::core
