#pragma once
#include <list>
#include <map>

#include "node/replica/peers/gossip.h"
#include "node/replica/queries/applied_check.h"

namespace syncline::core {

// How long a Settle for a subtree is remembered. No message cancels one, so its sender asks again
// for as long as it is interested.
inline constexpr std::uint64_t kSettleLifetimeMs = 30'000;

// Asks and answers the question "have you applied everything that I have to your disk?" (Settle and
// Settled). Drain asks it about all folders, and Waits about one directory.
class Settlements {
 public:
  Settlements(Env& env, const Ledger& ledger, Gossip& gossip, Trees& trees, Durability& durability)
      : env_(env), ledger_(ledger), gossip_(gossip), trees_(trees), durability_(durability) {}

  // Asks about all versions that this node has now. Flush first (see Positions), because a peer can
  // confirm only versions. The other arguments are those of Requests::ask().
  [[nodiscard]] Request ask(Peer& peer, Settle message, std::uint64_t timeout_ms,
                            Requests::Handler<Settled> handler);

  void on(const Peer& peer, Settle message);
  void on_link_down(const NodeId& peer);
  // Returns true if this node is not *fully synced* yet (it has never had a complete copy of the
  // cluster's files), but has just confirmed that it has everything that a fully synced peer has.
  // The caller can then declare this node fully synced.
  bool tick();
  std::uint64_t next_tick_ms() const { return questions_.empty() ? kNever : check_ms_; }

 private:
  // A peer's Settle that this node has not answered yet.
  struct Question {
    NodeId peer;
    Settle message;
    VersionVector vector;  // the peer's version vector when its Settle arrived
    std::uint64_t expires_ms = kNever;
    std::map<FolderId, AppliedCheck> checks{};  // each begins once the index covers `vector`
    // Set once the subtree is on the disk, if it must also survive a power loss.
    std::optional<Durability::Ticket> sync{};
  };
  std::optional<Settled::What> answer_to(Question& question);
  std::optional<Settled::What> answer_for_subtree(Question& question);
  bool has_everything(Question& question);
  std::optional<AppliedCheck::Differences> check(Question& question, Tree& tree);

  Env& env_;
  const Ledger& ledger_;
  Gossip& gossip_;
  Trees& trees_;
  Durability& durability_;
  // Oldest first. Each peer has at most one without a subtree, and the others are limited in total.
  std::list<Question> questions_;
  std::uint64_t check_ms_ = 0;
};

}  // namespace syncline::core
