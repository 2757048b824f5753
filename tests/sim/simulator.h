#pragma once
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/agreements.h"
#include "tests/sim/bad_offers.h"
#include "tests/sim/barriers.h"
#include "tests/sim/idleness.h"
#include "tests/sim/membership.h"
#include "tests/sim/node.h"
#include "tests/sim/requests.h"
#include "tests/sim/sessions.h"
#include "tests/sim/siege.h"

namespace syncline::sim {

// Runs a cluster in one process. It performs the schedule, ends all faults, waits for convergence
// and runs the checkers. The outcome depends on nothing but the schedule.
class Simulator : private Network::User {
 public:
  Simulator(const Schedule& schedule, bool trace);
  Outcome run();

 private:
  bool linkable(std::size_t node) const override {
    return node < nodes_.size() && nodes_[node]->takes_links();
  }
  bool may_link(std::size_t a, std::size_t b) const override { return membership_.may_link(a, b); }
  void link_up(std::size_t node, std::size_t peer) override;
  void link_down(std::size_t node, std::size_t peer) override;
  void received(std::size_t node, std::size_t peer, Lane lane, Bytes message) override;
  void writable(std::size_t node, std::size_t peer, Lane lane) override;

  void watch(std::size_t from, std::size_t to, const Message& message);
  void deliver(std::size_t node, std::size_t peer, const Message& message);
  void perform(const Step& step);
  void settle();
  void come_to_rest();
  void pass(std::uint64_t minutes);
  void run_for(std::uint64_t us);  // and lets the Safeguards inspect the nodes afterwards
  void mark();
  void agree();
  void judge();
  void expect(const Step& step);
  bool together() const;
  std::vector<Node*> members() const;  // Without departed nodes.
  void heal_nodes();
  void heal();
  void judge_choked_links();
  bool converge(std::uint64_t begin);  // Returns false on a timeout, counted from `begin`.
  void fix_rot();
  void heal_and_converge();
  void check_quiescence();
  std::vector<NodeView> views();

  World world_;
  Network network_;
  std::vector<std::unique_ptr<Node>> nodes_;
  Requests requests_;
  BarrierChecker barriers_{world_, nodes_};
  Membership membership_;
  Siege siege_{world_, nodes_};
  Agreements agreements_{world_};
  Sessions sessions_{world_, nodes_};
  DotRegister dots_;
  DotRegister::Overwritten is_overwritten_;
  DebtRegister debts_;
  BadOffers bad_offers_{world_, std::bind_front(&Simulator::deliver, this)};
  IdlenessChecker idleness_{world_, network_, debts_, nodes_};
  std::vector<std::uint64_t> claims_checked_;  // Per node, the last start that was checked.
  std::uint64_t stopped_us_ = 0;               // time that settles have taken out of the schedule
  bool quiescent_ = false;                     // Only gossip may be sent.
  bool bytes_gone_ = false;  // Nodes may also search for bytes lost with the power.
};

Outcome simulate(const Schedule& schedule, bool trace = false);
// Minimises a failing schedule: drops steps and eases the conditions while `checker` still fails.
// Runs at most `runs` simulations.
Schedule shrink(const Schedule& schedule, const std::string& checker, std::size_t runs);
// Describes a failure: the violations, the minimised schedule and its trace.
std::string report(const Schedule& schedule, std::size_t shrink_runs = 400);

}  // namespace syncline::sim
