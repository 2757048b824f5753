#pragma once
#include "node/daemon/cluster/links.h"
#include "node/replica/runs/wait_group.h"
#include "protocol/control/recovery.h"

namespace syncline {

// Gives the verdict of a decision that changes no file, such as a drop or an approval: it waits a
// short time until every server has received it. Loop thread. Must not outlive the arguments.
class DecisionWait {
 public:
  DecisionWait(ReplicaDriver& driver, const Members& members, const Links& links)
      : driver_(driver), members_(members), links_(links) {}

  // Call it for each folder, once the decision is made.
  void add(FolderId folder);
  // Returns the verdict, or nullopt while it waits.
  std::optional<RecoveryVerdict> poll();
  // Returns the servers that do not have the decision. Before add(), those that are down.
  std::vector<ServerState> unconfirmed() const;

 private:
  ReplicaDriver& driver_;
  const Members& members_;
  const Links& links_;
  WaitGroup waits_{driver_.replica(), [this] { driver_.post(Tick{}); }};
  Clock::time_point deadline_;
};

}  // namespace syncline
