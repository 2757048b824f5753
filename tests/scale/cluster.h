#pragma once
#include <deque>
#include <memory>
#include <set>
#include <unordered_map>

#include "node/replica/replica.h"
#include "tests/scale/shared_kv.h"
#include "tests/scale/traffic.h"
#include "tests/sim/random.h"
#include "tests/sim/world.h"

namespace syncline::scale {

inline constexpr std::uint64_t kOneWayUs = 10'000;  // the minimum latency
inline constexpr std::uint64_t kJitterUs = 500;     // the maximum extra latency
inline constexpr std::uint64_t kMinuteMs = 60'000;

// A deterministic cluster of bare replicas and indexes. Disks answer at once. Links have latency
// but unlimited bandwidth. Each node starts with a fresh actor.
class Cluster {
 public:
  Cluster(std::shared_ptr<const Image> image, std::size_t nodes, std::size_t starts,
          std::uint64_t seed = 1);

  std::size_t size() const { return machines_.size(); }
  void link(std::size_t a, std::size_t b);
  void link_node(std::size_t node);  // with all others
  void link_all();                   // within a second
  void cut(std::size_t a, std::size_t b);
  void cut_node(std::size_t node);
  void restart(std::size_t node);  // its links are down
  // Puts an empty node with a new id in the node's place. Its links are down.
  void replace(std::size_t node, const NodeId& id);
  void forget_member(std::size_t node, const NodeId& member);
  // Messages to a peer that is none of the nodes are dropped.
  void feed(std::size_t node, const Event& event);

  void run_ms(std::uint64_t ms) { queue_.run_until(queue_.now_us() + ms * 1000); }
  // Returns false on a timeout. Ignores the node `silent`; pass size() to ignore none.
  bool run_until_level(std::uint64_t ms_max, std::size_t silent);
  bool run_until_ready(std::uint64_t ms_max);

  void write(std::size_t node, const std::string& path, std::uint64_t version, std::uint64_t size);
  void remove(std::size_t node, const std::string& path);

  std::uint64_t now_us() const { return queue_.now_us(); }
  std::uint64_t wall_ms() const;
  std::uint64_t last_apply_us() const { return last_apply_us_; }
  std::size_t vector_entries(std::size_t node) const {
    return machines_[node].index->vector().entries().size();
  }
  std::uint64_t sent_by(std::size_t node) const { return machines_[node].sent_bytes; }
  Traffic traffic;

 private:
  struct Machine {
    std::unique_ptr<SharedKv> kv;
    std::unique_ptr<Index> index;
    std::unique_ptr<Replica> replica;
    std::size_t starts = 0;
    std::uint64_t life = 0;
    std::map<std::string, Observation> changes;  // what the next read of each path finds
    std::uint64_t tick_at_us = UINT64_MAX;
    std::uint64_t sent_bytes = 0;
  };
  struct Way {
    std::uint64_t session = 0;  // odd: it is up
    std::array<std::uint64_t, kLanes> arrives_us{};
  };

  Way& way(std::size_t from, std::size_t to) { return ways_[from * machines_.size() + to]; }
  Now now() const { return {queue_.now_us() / 1000, wall_ms()}; }
  void start(std::size_t node);
  void later(std::size_t node, std::uint64_t us, std::function<void()> what);
  void change(std::size_t node, Observation seen);
  void carry_out(std::size_t node, std::vector<Effect> effects);
  void send(std::size_t from, Send& effect);
  void start_job(std::size_t node, const FileJob& job);
  void plan_tick(std::size_t node);
  bool is_level(std::size_t silent) const;

  sim::EventQueue queue_;
  sim::Random random_;
  std::vector<Machine> machines_;
  std::vector<Way> ways_;
  std::unordered_map<NodeId, std::size_t> numbers_;
  std::vector<NodeId> members_;
  std::uint64_t last_apply_us_ = 0;
};

}  // namespace syncline::scale
