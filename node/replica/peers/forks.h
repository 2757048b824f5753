#pragma once
#include <map>
#include <set>

#include "node/replica/ledger/ledger.h"
#include "node/replica/peers/peers.h"
#include "node/replica/peers/requests.h"

namespace syncline::core {

// Finds and mends a *fork* of this node's own log.
//
// A machine that is reverted with its memory goes on with its old actor, and uses dots a second
// time. Version vectors cannot show that. So the node asks each peer that greets for the end of its
// own log, and of those of its last runs. A signed entry that the node does not know proves a fork,
// and the node starts anew. It then reads the whole log from each member, and writes again what
// only one of the two has. That work survives a restart.
//
// There is no such proof if the forgotten entries have all been overwritten. The peer then lacks
// entries of ours although it claims their dots. Those are written again, by the same actor. If the
// overwriting version beats ours, UnverifiedDots has the Ledger list ours as a conflict.
class Forks {
 public:
  Forks(Env& env, Ledger& ledger, const Peers& peers, Requests& requests);

  void on_greeted(const Peer& peer);
  void on_link_down(const NodeId& node);
  // Call with verified Entries before they are merged. `caught_up`: this node lacks nothing that
  // its peers have announced.
  void on_entries(const Peer& peer, const Entries& entries, bool caught_up);
  void tick(bool caught_up);
  // Call before a commit that has entries of this run.
  void remember_actor();
  bool idle() const;

 private:
  using Key = std::pair<NodeId, ActorId>;
  // Which of runs_ the next start will compare.
  enum class Remembered : std::uint8_t { earlier_runs, all_runs, this_run };
  // An open request for one of our logs.
  struct Reading {
    std::uint64_t after = 0, upto = 0;   // seqs; a fork is mended beyond `upto`
    std::uint64_t due_ms = 0;            // of the recheck
    std::set<std::uint64_t> suspects{};  // the seqs that differed in the first answer
    Request need{};
  };

  void forget_compared_runs();
  void note_acknowledgements();
  void read(const Peer& peer, const ActorId& actor);
  void ask(const Key& key, Reading& reading);
  bool proves_fork(const Entries& entries) const;
  bool is_unknown(const Record& record) const;
  bool is_in_history(const LogItem& item) const;
  void on_fork(const Peer& peer, const ActorId& actor);
  void on_end_of_log(const Peer& peer, const Entries& entries, bool caught_up);
  std::vector<LogItem> only_theirs(const Entries& theirs) const;
  std::vector<LogItem> only_ours(const Entries& theirs) const;
  std::vector<LogItem> differences(const Entries& theirs) const;
  void write_again(const LogItem& item);
  void list_if_loser(const LogItem& theirs);
  void list_losers(const Entries& theirs);
  void mend(const Entries& theirs);
  void on_mended(const NodeId& node);

  Env& env_;
  Ledger& ledger_;
  const Peers& peers_;
  Requests& requests_;
  // The runs that wrote something since all members were last compared with, and then this one.
  const std::vector<ActorId> runs_;
  Remembered remembered_ = Remembered::earlier_runs;
  ActorId forked_;           // zero unless a fork is to be mended
  std::set<NodeId> mended_;  // the members that have been compared in this run
  std::map<Key, Reading> readings_;
  std::uint64_t checked_ms_ = 0;
};

}  // namespace syncline::core
