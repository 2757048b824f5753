#pragma once
#include "node/daemon/drivers/member_driver.h"
#include "node/daemon/folders/folders.h"

namespace syncline {

// Carries out `syncline conflicts`. A request names a conflict by any unique prefix of its id.
class ConflictCommands {
 public:
  ConflictCommands(ReplicaDriver& driver, const Members& members, const Folders& folders)
      : driver_(driver), members_(members), folders_(folders) {}

  Result<ControlReply> list(const ConflictsRequest& request) const;
  Result<ControlReply> show(const ConflictShowRequest& request) const;
  // Returns Error::busy while the losing version's content has not reached this node.
  Result<ControlReply> restore(const ConflictRestoreRequest& request);
  Result<ControlReply> drop(const ConflictDropRequest& request);

 private:
  Result<Conflict> find(const std::string& id) const;
  ConflictEntry entry_of(const Conflict& conflict) const;
  ConflictSide side_of(const Record& record) const;

  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
};

}  // namespace syncline
