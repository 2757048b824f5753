#pragma once
#include "node/daemon/commands/runs/command_context.h"

namespace syncline {

// Carries out `syncline ignore`. Loop thread.
class IgnoreCommands : CommandContext {
 public:
  explicit IgnoreCommands(const CommandContext& context) : CommandContext(context) {}

  Result<ControlReply> list(const IgnoreListRequest& request) const;
  // Returns once the rules are in force here, and a worker has counted the files that they match.
  AsyncReply edit(IgnoreEditRequest request);
  AsyncReply check(IgnoreCheckRequest request);
};

// Fails with Error::invalid, and the rule that was meant, if a path was typed in a rule's place.
Status check_is_no_path(const std::string& rule, LocalFolder& folder, const CommandPaths& paths);

}  // namespace syncline
