#pragma once
#include "node/daemon/commands/settings/cluster_settings.h"
#include "node/daemon/drivers/sliced_work.h"

namespace syncline {

// Carries out `syncline cache`. It counts what the rules match in short steps, and changes them
// after that. Loop thread. The references must outlive it.
class CacheCommands {
 public:
  CacheCommands(Loop& loop, ReplicaDriver& driver, const Members& members, const Folders& folders,
                ClusterSettings& settings)
      : driver_(driver), members_(members), folders_(folders), settings_(settings), work_(loop) {}

  void handle(const CacheRequest& request, const ControlAnswer& answer);

 private:
  class Survey;

  Result<CacheRules> edited_rules(const CacheRequest& request, LocalFolder& folder) const;
  Result<std::vector<Survey>> surveys_for(const CacheRequest& request) const;
  Result<CacheReply> finish(const CacheRequest& request, const std::vector<Survey>& surveys);

  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  ClusterSettings& settings_;
  SlicedWork work_;
};

}  // namespace syncline
