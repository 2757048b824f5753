#pragma once
#include "node/daemon/commands/recovery/recovery.h"
#include "node/daemon/commands/runs/decision_wait.h"

namespace syncline {

// Carries out `syncline restore`, `rewind`, `reject` and `approve`. A recovery goes on when its
// client has gone. Loop thread.
class Recoveries {
 public:
  explicit Recoveries(const RecoveryContext& context) : context_(context) {}

  void rewind(const RewindRequest& request, ControlAnswer answer);
  void approve(const ApproveRequest& request, ControlAnswer answer);
  // Advances the recoveries, and answers the clients that have waited long enough. Call every turn.
  void poll();

 private:
  struct Entry {
    std::unique_ptr<Recovery> recovery;
    ControlAnswer answer{};        // empty while no client waits
    Clock::time_point deadline{};  // for that answer, or else for the client's next request
    bool is_abandoned = false;
  };
  struct Approval {
    std::unique_ptr<DecisionWait> wait;
    ApproveReply reply;
    ControlAnswer answer;
  };
  Result<std::uint64_t> start(const RewindRequest& asked);
  bool serve(std::uint64_t run, Entry& entry);

  const RecoveryContext context_;
  const RecoveryPlanner planner_{context_.driver, context_.members, context_.folders};
  std::map<std::uint64_t, Entry> entries_;  // by RewindReply::run
  std::list<Approval> approvals_;           // that wait for their verdict
  std::uint64_t last_run_ = 0;
};

}  // namespace syncline
