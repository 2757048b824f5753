#pragma once
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/peers/gossip.h"

namespace syncline::core {

// Keeps a new member, or a folder that was just added, from publishing or fetching files until the
// cluster's ignore rules are in effect. Otherwise a file that is meant to stay on its server would
// leave it for good. Only a peer's whole log shows that there are no rules, so a new member waits
// for that first. This class sets FolderScope::stage, and PathReader and RuleWaits act on it.
class FirstContact {
 public:
  FirstContact(FolderScope& folder, const Gossip& gossip);

  void tick();

 private:
  bool has_logs() const;
  bool lacks_rules() const;

  FolderScope& folder_;
  const Gossip& gossip_;
  const bool is_new_member_;
  ChangeTicket waited_upto_ = 0;  // the last change from before the folder began to sync
};

}  // namespace syncline::core
