#pragma once
#include "node/daemon/cluster/links.h"
#include "node/daemon/monitoring/activity.h"
#include "node/daemon/monitoring/event_log.h"

namespace syncline {

// Tells the peers how this node is, and raises the events "unhealthy" and "healthy" for every
// server.
class ServerWatch {
 public:
  ServerWatch(ReplicaDriver& driver, const Folders& folders, Links& links, Activity& activity,
              EventLog& events)
      : driver_(driver), folders_(folders), links_(links), activity_(activity), events_(events) {}

  // Call every turn. Calls `status` about once a second, and sooner after a change of state.
  void poll(const std::function<StatusReply()>& status);
  void forget(const NodeId& member);

 private:
  // What is worth a report at once: the state, and the numbers of folders and of link changes.
  using Outline = std::tuple<Readiness::State, std::size_t, std::uint64_t>;
  struct Verdict {
    bool unhealthy = false;  // as the last event said
    Clock::time_point healthy_at = Clock::now();
  };
  Report report_of(const StatusReply& status) const;
  void judge(const NodeId& id, const std::string& name, std::string_view state,
             const std::string& reason);

  ReplicaDriver& driver_;
  const Folders& folders_;
  Links& links_;
  Activity& activity_;
  EventLog& events_;
  Outline outline_{};
  Clock::time_point due_{}, earliest_{};
  std::map<NodeId, Verdict> verdicts_;
};

}  // namespace syncline
