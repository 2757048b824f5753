#pragma once
#include "node/daemon/history_paths.h"
#include "node/daemon/member_driver.h"
#include "storage/index/history_table.h"

namespace syncline {

// Carries out `syncline deleted`, from this node's own history. A request reads a bounded number of
// rows, however few of them match.
class DeletedFiles {
 public:
  DeletedFiles(ReplicaDriver& driver, const Members& members, const Folders& folders)
      : driver_(driver), members_(members), paths_(driver, folders) {}

  Result<ControlReply> list(const DeletedRequest& request) const;

 private:
  bool is_gone(const HistoryRow& row) const;

  ReplicaDriver& driver_;
  const Members& members_;
  const HistoryPaths paths_;
};

}  // namespace syncline
