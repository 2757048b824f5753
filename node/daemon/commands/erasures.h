#pragma once
#include <list>
#include <map>

#include "node/daemon/cluster/links.h"
#include "node/daemon/commands/erasure_inspector.h"

namespace syncline {

// Decides whether `syncline history purge` has succeeded. A purge covers only what was replaced
// before it, so this node first gets the members' changes of the path. Then every member is asked,
// again and again, what it still has of the contents. Also answers that question. Loop thread.
class Erasures {
 public:
  Erasures(Loop& loop, WorkScheduler& scheduler, ReplicaDriver& driver, const Members& members,
           const Folders& folders, Links& links);

  using Order = std::function<Result<Hlc>()>;  // gives the purge; see Replica::purge_history()

  // Calls `order` within 20 seconds, and answers within another 20. The reply is an OrderReply if
  // every member has erased the contents, apart from those that it lists as absent. Otherwise it is
  // the error of `order`, or Error::refused, which names the members.
  void carry_out(FolderId folder, std::string path, Order order, ControlAnswer answer);

 private:
  struct Confirmation {
    ErasureQuery purge;
    ControlAnswer answer;
    Clock::time_point deadline;
    Order order;                                // empty once the purge is given
    std::vector<std::uint64_t> waits{};         // those still running; see Replica::start_wait()
    std::map<NodeId, std::string> unsettled{};  // why the waits have not covered these members
    // The latest answer of each member that is asked; nullopt until the first one.
    std::map<NodeId, std::optional<Remainder>> remainders{};
    std::vector<NodeId> absent{};
  };
  void on_message(const NodeId& peer, const ErasureMessage& message);
  void poll();
  bool advance(Confirmation& open);
  bool is_any_wait(const Confirmation& open, bool (*predicate)(const WaitView&)) const;
  void end_waits(Confirmation& open);
  Status give_order(Confirmation& open);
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
