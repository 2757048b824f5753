#pragma once
#include <map>

#include "node/replica/ledger/ledger.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Keeps wrong clocks from deciding which version wins: stops a node whose clock is ahead of all its
// peers, refuses records from the far future, and begins a new epoch afterwards (see Hlc).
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
  // True if the actor's log is refused, or was up to `grace_ms` ago.
  bool refuses(const ActorId& actor, std::uint64_t grace_ms = 0) const;
  bool refuses_any() const;
  // True while a log of this node has versions that must not leave yet.
  bool is_restamping(const ActorId& actor) const { return restamping_.contains(actor); }

  // Call for every Hello, after the peer's vector is known.
  void on_hello(Peer& peer, const Hello& hello, bool first);
  void on_refusal(const Peer& peer, const ClockRefusal& refusal);
  // Returns false, and tells the peer, if the entries must not be merged.
  bool admit(const Peer& peer, const Entries& entries);

  // Returns true if the peers need a new Hello: our clock was set, or our epoch rose.
  bool tick();
  std::uint64_t next_tick_ms() const { return restamping_.empty() ? kNever : 0; }

 private:
  std::int64_t offset_ms(std::uint64_t wall_ms) const;
  std::int64_t lead_ms(const Peer& peer) const;
  void judge_own_clock();
  void leave_future();
  void restamp_slice();

  Env& env_;
  Ledger& ledger_;
  Peers& peers_;
  Problems& problems_;
  bool ahead_of_all_ = false;
  std::optional<std::int64_t> told_offset_ms_;
  std::uint8_t told_epoch_;
  std::map<ActorId, std::uint64_t> refused_until_ms_;
  std::map<ActorId, std::uint64_t> restamping_;  // our logs, and the seq up to which they are done
};

}  // namespace syncline::core
