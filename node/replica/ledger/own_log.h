#pragma once
#include <vector>

#include "node/replica/ledger/clock.h"
#include "node/replica/ledger/log_guard.h"

namespace syncline::core {

inline std::uint64_t seq_of(const Entries::Item& item) {
  return std::visit([](const auto& entry) { return entry.dot.seq; }, item.entry);
}

// The log of the changes that this run of the node (its *actor*) writes. Hands out their ids
// (*dots*), and queues new entries until they are pushed to the peers.
class OwnLog {
 public:
  OwnLog(Env& env, Index& index, LogicalClock& clock, LogGuard& guard)
      : env_(env), index_(index), clock_(clock), guard_(guard) {}

  Dot next_dot();
  void append(Entries::Item item);
  // Signs the record, if this actor has written it since the last push.
  void sign(Record& record) const;
  // Leaves the signing of an appended record to sign_deferred(). That is much cheaper, because
  // several records share one signature.
  void defer_signature(const Dot& dot) { unsigned_.push_back(dot.seq); }
  // Signs the deferred records, and their copies in the index. Call it before the log is sent or
  // the index commits. No caller may hold a copy of a PathEntry that it will store afterwards,
  // because that would overwrite the signature.
  void sign_deferred();

  std::uint64_t last_seq() const { return last_seq_; }
  std::uint64_t pushed_seq() const { return pushed_seq_; }
  // Returns the actor's id, or the zero id until it has written something.
  ActorId actor() const { return last_seq_ > 0 ? env_.options.actor : ActorId{}; }
  // Returns the entries in (pushed_seq(), last_seq()], ascending, and counts them as pushed.
  std::vector<Entries::Item> take_unpushed();

  void check_invariants(InvariantReport& report) const;

 private:
  Env& env_;
  Index& index_;
  LogicalClock& clock_;
  LogGuard& guard_;
  std::uint64_t last_seq_ = env_.options.actor_seq, pushed_seq_ = last_seq_;
  std::vector<Entries::Item> unpushed_;  // ascending by seq, all in (pushed_seq_, last_seq_]
  // The seqs of the records in `unpushed_` that await a signature.
  std::vector<std::uint64_t> unsigned_;
};

}  // namespace syncline::core
