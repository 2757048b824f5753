#pragma once
#include "node/daemon/cluster/links.h"
#include "node/daemon/drivers/member_driver.h"
#include "node/daemon/folders/folders.h"
#include "node/replica/runs/wait_group.h"

namespace syncline {

// The last part of `syncline verify`: finds out which members have the same files as this node. A
// member agrees if both disks have applied all changes of the other (a wait for the whole folder),
// and if the two indexes then have the same versions. Both steps have a timeout. Loop thread.
class Agreement {
 public:
  Agreement(ReplicaDriver& driver, const Members& members, const Folders& folders,
            const Links& links)
      : driver_(driver), members_(members), folders_(folders), links_(links) {}

  // Begins with the folder of this name, or with all folders if it is empty. Call it again only
  // after poll() has returned true.
  void start(const std::string& only_folder);
  // Returns true once the result is complete. Call it every turn, and at deadline().
  bool poll();
  Clock::time_point deadline() const { return deadline_; }
  // Fills in the lists of members, and adds what this node lacks to `unreplicated`.
  void add_to(VerifyReply& reply) const;

 private:
  bool has_declined(const NodeId& member, FolderId folder) const;
  bool has_settled(const NodeId& member) const;
  void add_own_gaps(VerifyReply& reply) const;

  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  const Links& links_;
  std::optional<WaitGroup> waits_;  // one for each folder
  bool covers_all_folders_ = false;
  bool is_comparing_ = false;
  Clock::time_point deadline_ = Clock::time_point::max();  // of the current step
};

}  // namespace syncline
