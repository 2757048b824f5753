#pragma once
#include "node/daemon/drivers/member_driver.h"
#include "node/daemon/drivers/pending_replies.h"
#include "node/daemon/folders/unpublished.h"

namespace syncline {

// Answers POST /v1/handover: tells a site that stops when another server has all that was written
// here. Unlike in a drain, this node stays in service.
class SiteHandovers {
 public:
  SiteHandovers(Loop& loop, ReplicaDriver& driver, const MemberDriver& members,
                const Folders& folders);

  // The answer is a DrainReply.
  void add(std::uint64_t timeout_ms, ControlAnswer answer);
  void poll();  // call every turn

 private:
  bool is_confirmed(const DrainView& view) const;

  ReplicaDriver& driver_;
  const MemberDriver& members_;
  const Folders& folders_;
  // A round covers only what was written before it. Those who come later share the next one.
  PendingReplies this_round_, next_round_;
};

}  // namespace syncline
