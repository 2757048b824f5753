#pragma once
#include "node/daemon/commands/settings/cluster_settings.h"

namespace syncline {

// Carries out `syncline cache`. It counts what the rules match in short steps, and changes them
// after that. Loop thread. The references must outlive it.
class CacheCommands : CommandContext {
 public:
  CacheCommands(const CommandContext& context, ClusterSettings& settings)
      : CommandContext(context), settings_(settings) {}

  AsyncReply handle(CacheRequest request);

 private:
  class Survey;

  Result<CacheRules> edited_rules(const CacheRequest& request, LocalFolder& folder) const;
  Result<std::vector<Survey>> surveys_for(const CacheRequest& request) const;

  ClusterSettings& settings_;
};

}  // namespace syncline
