#pragma once
#include <list>
#include <map>

#include "node/daemon/cluster/links.h"
#include "node/daemon/commands/erasure_inspector.h"

namespace syncline {

// Decides whether `syncline history purge` has succeeded. It asks every member, again and again,
// what it still has of the purged contents, and answers that question for the peers. Loop thread.
class Erasures {
 public:
  Erasures(Loop& loop, WorkScheduler& scheduler, ReplicaDriver& driver, const Members& members,
           const Folders& folders, Links& links);

  // Answers within 20 seconds. The reply is an OrderReply if every member has erased the contents,
  // apart from those that it lists as absent. Otherwise it is Error::refused, and names the
  // members.
  void confirm(ErasureQuery purge, ControlAnswer answer);

 private:
  struct Confirmation {
    ErasureQuery purge;
    ControlAnswer answer;
    Clock::time_point deadline;
    // The latest answer of each member that is asked; nullopt until the first one.
    std::map<NodeId, std::optional<Remainder>> remainders{};
    std::vector<NodeId> absent{};
  };
  void on_message(const NodeId& peer, const ErasureMessage& message);
  void poll();
  bool ask_again(Confirmation& open);
  Result<ControlReply> outcome_of(const Confirmation& ended) const;

  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  Links& links_;
  ErasureInspector inspector_;
  Loop::Alarm& alarm_;
  std::list<Confirmation> confirmations_;  // one for each waiting client of the control socket
};

}  // namespace syncline
