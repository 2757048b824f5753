#pragma once
#include <map>

#include "node/replica/ledger/ledger.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Keeps wrong clocks from deciding which version wins: refuses records from the far future, stops a
// node whose clock is outvoted, and begins a new epoch afterwards (see Hlc).
//
// Of two clocks that differ, nobody can tell which is wrong. So a node takes the blame only if at
// least two peers contradict it, and none agrees.
class ClockGuard {
 public:
  // How long a refused log is left alone.
  static constexpr std::uint64_t kRefusalMs = 10'000;

  ClockGuard(Env& env, Ledger& ledger, Peers& peers, Problems& problems)
      : env_(env),
        ledger_(ledger),
        peers_(peers),
        problems_(problems),
        told_epoch_(ledger.clock.epoch()) {}

  // Returns why this node must publish nothing, or "".
  std::string_view problem() const;
  // True if this node's clock is ahead of every linked peer's, even if that is only one. No peer
  // takes its records then, and it must not expire or purge anything by its clock.
  bool is_disputed() const { return accusers_ > 0; }
  // True if this node's clock is outvoted by clocks that are ahead. It is then its own fault that
  // it refuses their logs.
  bool is_behind_all() const;
  // True if the peer's clock is ahead of this node's, and another peer agrees with this node's.
  bool is_outvoted(const Peer& peer) const;
  // Returns a line that shows this node's clock and that of a peer which differs from it, or "".
  const std::string& disagreement() const { return disagreement_; }
  // True if the actor's log is refused, or was up to `grace_ms` ago.
  bool refuses(const ActorId& actor, std::uint64_t grace_ms = 0) const;
  bool refuses_any() const;
  // True while a log of this node has versions that must not leave yet.
  bool is_redating(const ActorId& actor) const { return redating_.contains(actor); }

  // Call for every Hello, after the peer's vector is known.
  void on_hello(Peer& peer, const Hello& hello, bool first);
  void on_refusal(const Peer& peer, const ClockRefusal& refusal);
  // Returns false, and tells the peer, if the entries must not be merged.
  bool admit(const Peer& peer, const Entries& entries);

  // Returns true if the peers need a new Hello: our clock was set, or our epoch rose.
  bool tick();
  std::uint64_t next_tick_ms() const { return redating_.empty() ? kNever : 0; }

 private:
  std::int64_t offset_ms(std::uint64_t wall_ms) const;
  std::int64_t lead_ms(const Peer& peer) const;
  bool is_witness(const Peer& peer) const;
  void judge_own_clock();
  void compare_clocks();
  void leave_future();
  void redate_slice();

  Env& env_;
  Ledger& ledger_;
  Peers& peers_;
  Problems& problems_;
  std::ptrdiff_t accusers_ = 0;  // see is_disputed()
  std::string disagreement_;
  std::pair<NodeId, std::int64_t> shown_lead_{};  // the peer and the lead in `disagreement_`
  std::optional<std::int64_t> told_offset_ms_;
  std::uint8_t told_epoch_;
  std::map<ActorId, std::uint64_t> refused_until_ms_;
  std::map<ActorId, std::uint64_t> redating_;  // our logs, and the seq up to which they are done
};

}  // namespace syncline::core
