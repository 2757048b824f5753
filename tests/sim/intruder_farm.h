#pragma once
#include "tests/sim/elastic_farm.h"

namespace syncline::sim {

// Honest servers and intruders, all of which find each other by one name. An intruder runs the real
// code, but is never told that it is out.
class IntruderFarm : private Network::User {
 public:
  static constexpr std::size_t kSlots = 10;  // none is used twice
  using Servers = std::vector<ElasticServer*>;
  enum class Side : std::uint8_t { honest, hostile, retired };

  IntruderFarm(const Schedule& schedule, bool trace);

  // Returns null if all slots are taken.
  ElasticServer* add(Side side, ElasticServer::Role role);
  void turn(const ElasticServer& server, Side side) { sides_[server.slot] = side; }
  Servers running(Side side) const;  // the oldest first
  Servers all(Side side) const;
  // Kills the server, and starts it again with its disk.
  void restart(ElasticServer& server, std::uint64_t down_us);
  // Cuts the slots whose bit is set off from the others. 0 heals the network.
  void split(std::uint64_t slots);
  void run_for(std::uint64_t us) { world_.queue.run_until(world_.queue.now_us() + us); }
  World& world() { return world_; }

  // Heals the network, and waits until the honest servers, and only they, are one cluster.
  Outcome judge();

 private:
  bool linkable(std::size_t slot) const override;
  bool may_link(std::size_t a, std::size_t b) const override;
  void link_up(std::size_t slot, std::size_t peer) override;
  void link_down(std::size_t slot, std::size_t peer) override;
  void received(std::size_t slot, std::size_t peer, Lane lane, Bytes message) override;
  void writable(std::size_t slot, std::size_t peer, Lane lane) override;

  void discover(ElasticServer& server);
  void disown(const ElasticServer& by, ElasticServer& server);
  std::map<Mark, std::string> names_of_marks() const;
  void trace_checkpoints();
  std::string find_intruder() const;
  std::string find_lost_member() const;

  World world_;
  Network network_{world_, kSlots, *this};
  ElasticWorld shared_;
  std::vector<std::unique_ptr<ElasticServer>> servers_;  // by slot
  std::vector<Side> sides_;
  std::uint64_t split_ = 0;
};

}  // namespace syncline::sim
