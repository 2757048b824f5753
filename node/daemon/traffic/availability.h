#pragma once
#include <atomic>

#include "node/daemon/cluster/links.h"
#include "node/daemon/drivers/pending_replies.h"
#include "node/daemon/folders/folders.h"
#include "node/daemon/folders/unpublished.h"

namespace syncline {

// Tells balancers whether this node takes readers. Carries out `drain`, `resume`, `leave`
// and `bootstrap`.
class Availability {
 public:
  Availability(Loop& loop, ReplicaDriver& driver, MemberDriver& members, const Folders& folders,
               Links& links);

  ReadyReply ready() const { return judge({}); }
  // Fails with Error::not_found for a folder that this node does not sync, unless the folder is
  // retired and the request also names one that is not.
  Result<ControlReply> ready(const ReadyRequest& asked) const;
  // Call when a balancer has been told that this server is ready. Thread-safe.
  void note_balancer() { balancer_seen_at_ = Clock::now(); }
  // True if that has happened so recently that the balancer may still send requests here.
  bool has_balancer() const;
  // Each answers when its goal is reached, or at the timeout with the state so far.
  void drain(const DrainRequest& request, ControlAnswer answer);
  void resume(const ResumeRequest& request, ControlAnswer answer);
  void leave(const LeaveRequest& request, ControlAnswer answer);
  void bootstrap(ControlAnswer answer);
  // True once another member has all that this node could read.
  bool is_drained() const;
  void poll();  // call every turn

 private:
  ReadyReply judge(const ReadyRequest& request) const;
  std::string unhealthy(const ReadyRequest& request) const;
  Readiness readiness(const ReadyRequest& request) const;
  bool is_retired(const std::string& folder) const;
  bool are_drained(const std::vector<std::string>& folders) const;
  std::vector<std::string> waiting_folders(const DrainView& view) const;
  std::string missing_folders() const;
  void refuse_drain(const std::string& why);
  Status check_promise(Promise promise) const;
  Result<ControlReply> drain_reply(bool done, bool gone) const;

  ReplicaDriver& driver_;
  MemberDriver& members_;
  const Folders& folders_;
  Links& links_;
  PendingReplies drains_, resumes_, leaves_;
  Promise leave_promise_ = Promise::hand_over;  // of the latest LeaveRequest
  std::atomic<Clock::time_point> balancer_seen_at_{Clock::time_point::min()};
};

}  // namespace syncline
