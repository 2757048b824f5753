#pragma once
#include <map>
#include <set>

#include "node/replica/peers/gossip.h"
#include "node/replica/queries/lookups.h"

namespace syncline::core {

inline constexpr std::size_t kMaxFinds = kMaxUrgentPaths;
// After this many misses of a path within kMissWindowMs, further requests are told from a cache
// that the path does not exist. A single miss is not cached, because a client may check that a name
// is free, upload a file with that name, and read it back at once.
inline constexpr unsigned kMissesUntilCached = 8;
inline constexpr std::uint64_t kMissWindowMs = 1000;
// How long a find waits for the close of a file that its writer still has open.
inline constexpr std::chrono::seconds kOpenFileWait{2};

// The asking side of fetch on miss (see Replica::start_find()). When the web server misses a file,
// a *find* asks the local disk and the other members for the path, and waits until the file has
// arrived or all have denied having it. Lookups is the answering side.
//
// A request must not share the answers to questions that were sent before it came, because the file
// may have been uploaded in between. A path therefore has up to two finds: the active one, and a
// queued one for all requests that have come since.
class Finds {
 public:
  Finds(Env& env, const MemberIds& members, Gossip& gossip, Trees& trees, Lookups& lookups)
      : env_(env), members_(members), gossip_(gossip), trees_(trees), lookups_(lookups) {}

  // Returns the ID of a new or shared find. A FindOver notification reports its end. Fails with
  // Error::full if there are already kMaxFinds.
  Result<std::uint64_t> start(const PathKey& key, std::vector<NodeId> members);
  FindView view(std::uint64_t id) const;
  void end(std::uint64_t id);
  bool idle() const { return active_.empty(); }

  void on_path_changed(const PathKey& key);
  void on_link_up(const NodeId& peer);
  void tick();
  std::uint64_t next_tick_ms() const;

  void check_invariants(InvariantReport& report) const;

 private:
  using State = FindView::State;
  struct Find {
    std::uint64_t id = 0;
    PathKey key;
    std::vector<NodeId> members;  // the members to ask; does not include this node
    std::uint64_t deadline_ms = 0;
    State state = State::under_way;
    bool queued = true;
    bool asked_disk = false, asked_members = false, expedited = false;
    // The nodes that have not answered yet. Includes this node until it has checked its own disk.
    std::set<NodeId> waiting{};
    std::set<NodeId> silent{};    // the nodes that were unreachable, timed out or were unsure
    std::vector<Dot> reported{};  // the IDs of the path's current versions on peers
    std::map<NodeId, Request> requests{};
    // Set while the find waits for an application on a peer to close the file.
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
  // The unfinished finds. They point into `finds_`, which keeps each find until end() is called.
  std::map<PathKey, Find*> active_, queued_;
  std::map<PathKey, Misses> misses_;
  std::uint64_t last_id_ = 0;
};

}  // namespace syncline::core
