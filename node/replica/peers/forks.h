#pragma once
#include <map>
#include <set>

#include "node/replica/ledger/ledger.h"
#include "node/replica/peers/peers.h"
#include "node/replica/peers/requests.h"
#include "node/replica/peers/roll_calls.h"

namespace syncline::core {

// Detects and repairs a *fork* of this node's own log: two different entries with the same *dot*. A
// dot is an entry's ID. It consists of an *actor*, which identifies one run of a node and its log,
// and a sequence number.
//
// A virtual machine that is reverted together with its memory forgets its latest entries, goes on
// with its old actor, and uses their dots a second time. Version vectors cannot show that. So
// whenever a peer connects, the node asks for the peer's copy of the last entries that the node
// wrote in this run and in its recent runs. A signed entry that the node does not know proves a
// fork, and the node restarts with a new actor. It then reads the whole forked log from each
// member, and *publishes* again (writes to its new log), under new dots, every entry that only one
// side has. The repair continues after a restart.
//
// There is no such proof if the forgotten entries have all been overwritten. The only sign is then
// that the peer does not have some of our entries, although its version vector covers their dots.
// Those entries are published again without a restart. If the overwriting version wins against
// ours, the Ledger lists ours as a conflict (see UnverifiedDots).
//
// Both signs are entries that one side does not have. But healthy nodes forget entries, too: the
// TombstoneCollector erases deleted paths after a month, and the Disposer after an hour. What
// either of them may have erased is no evidence, and is never published again.
class Forks {
 public:
  Forks(Env& env, Ledger& ledger, const Peers& peers, Requests& requests,
        const RollCalls& roll_calls);

  void on_greeted(const Peer& peer);
  void on_link_down(const NodeId& node);
  // Call this with Entries whose signatures have been checked, before they are merged. `caught_up`
  // is true if this node has all log entries that its peers have announced.
  void on_entries(const Peer& peer, const Entries& entries, bool caught_up);
  void tick(bool caught_up);
  // Saves this run's actor, so that the next run checks its log, too. Call this before the index
  // commits entries of this run.
  void remember_actor();
  bool idle() const;

 private:
  using Key = std::pair<NodeId, ActorId>;
  // Which of `runs_` are saved in the index, for the next run to check.
  enum class Remembered : std::uint8_t { earlier_runs, all_runs, this_run };
  // The progress of comparing one of our logs with one peer's copy.
  struct Reading {
    // The range of sequence numbers to compare. A repair ignores `upto`, and reads the whole log.
    std::uint64_t after = 0, upto = 0;
    std::uint64_t due_ms = 0;  // when to request the range again, to check `suspects`
    // The sequence numbers that differed in the first answer. They are published again only if they
    // still differ in the second.
    std::set<std::uint64_t> suspects{};
    bool has_asked_vector = false;  // the peer was asked for its version vector because of them
    Request need{};
  };

  void forget_compared_runs();
  void note_acknowledgements();
  void read(const Peer& peer, const ActorId& actor);
  void ask(const Key& key, Reading& reading);
  bool may_compare(const NodeId& peer, bool caught_up) const;
  bool proves_fork(const Entries& entries) const;
  bool is_unknown(const Record& record) const;
  bool may_have_ended(const Record& record) const;
  bool is_in_history(const LogItem& item) const;
  void on_fork(const Peer& peer, const ActorId& actor);
  void on_end_of_log(const Peer& peer, const Entries& entries, bool caught_up);
  bool has_heard_all(const Peer& peer, Reading& reading);
  void repair_unproven(const Peer& peer, const Entries& theirs, Reading& reading);
  std::vector<LogItem> only_theirs(const Entries& theirs) const;
  std::vector<LogItem> only_ours(const Entries& theirs) const;
  std::vector<LogItem> differences(const Entries& theirs) const;
  void write_again(const LogItem& item);
  void list_if_loser(const LogItem& theirs);
  void list_losers(const Entries& theirs);
  void repair(const Entries& theirs);
  void on_repaired(const NodeId& node);

  Env& env_;
  Ledger& ledger_;
  const Peers& peers_;
  Requests& requests_;
  const RollCalls& roll_calls_;
  // The actors of the earlier runs whose logs have not been compared with all members yet, followed
  // by the actor of this run.
  const std::vector<ActorId> runs_;
  Remembered remembered_ = Remembered::earlier_runs;
  ActorId forked_;             // the actor whose log is being repaired, or zero
  std::set<NodeId> repaired_;  // the members with which this run has finished the repair
  std::map<Key, Reading> readings_;
  std::uint64_t checked_ms_ = 0;
};

}  // namespace syncline::core
