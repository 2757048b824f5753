#pragma once
#include <map>

#include "node/replica/api/path_key.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

inline constexpr std::size_t kMaxProbes = 4096;
inline constexpr std::uint64_t kProbeLifetimeMs = 60'000;

// False for a folder that has stopped by itself: it may come back without its latest files.
bool can_become_durable(const Trees& trees, FolderId folder);

// The answering side of `wait`: tells a peer when this node shows a version, or that it never will.
// A probed path passes the backlog.
class Probes {
 public:
  Probes(Env& env, Trees& trees, Durability& durability)
      : env_(env), trees_(trees), durability_(durability) {}

  void on_probe(const NodeId& peer, Probe probe);
  void on_path_changed(const PathKey& key);
  // Answers the probes whose version has arrived since. A revision that loses changes no path.
  void check_arrivals();
  void on_link_down(const NodeId& peer);
  // Answers what has become durable, and what concerns a folder that is gone.
  void check_all();

 private:
  struct Open {
    Probe probe;
    std::uint64_t expires_ms = 0;
    std::optional<Durability::Ticket> shown{};
    bool never = false, unsupported = false;
    bool awaits_dot = false;  // the version vector lacked the probed dot at the last inspect()
  };
  void inspect(Open& open);
  void set_urgent(const Probe& probe, bool urgent);

  Env& env_;
  Trees& trees_;
  Durability& durability_;
  std::map<std::pair<NodeId, std::uint64_t>, Open> open_;
};

}  // namespace syncline::core
