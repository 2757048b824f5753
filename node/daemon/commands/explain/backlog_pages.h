#pragma once
#include "node/daemon/cluster/links.h"
#include "node/daemon/folders/folders.h"
#include "protocol/control/backlog.h"

namespace syncline {

// Carries out `syncline backlog`, one bounded page for each request. Keeps no state. Loop thread.
class BacklogPages {
 public:
  BacklogPages(const Home& home, ReplicaDriver& driver, const Members& members,
               const Folders& folders, const Links& links)
      : home_(home), driver_(driver), members_(members), folders_(folders), links_(links) {}

  Result<BacklogReply> page(const BacklogRequest& request) const;

 private:
  using FolderIds = std::vector<FolderId>;  // ascending

  BacklogReply own_page(const BacklogRequest& request, const FolderIds& folders) const;
  BacklogReply member_page(const BacklogRequest& request, FolderIds folders) const;
  BacklogEntry entry_of(const Record& version, PathReason reason) const;

  const Home& home_;
  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  const Links& links_;
};

}  // namespace syncline
