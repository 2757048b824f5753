#pragma once
#include "node/daemon/commands/runs/command_context.h"
#include "protocol/control/backlog.h"

namespace syncline {

// Carries out `syncline backlog`, one bounded page for each request. Keeps no state. Loop thread.
class BacklogPages : CommandContext {
 public:
  explicit BacklogPages(const CommandContext& context) : CommandContext(context) {}

  Result<BacklogReply> page(const BacklogRequest& request) const;

 private:
  using FolderIds = std::vector<FolderId>;  // ascending

  BacklogReply own_page(const BacklogRequest& request, const FolderIds& folders) const;
  BacklogReply member_page(const BacklogRequest& request, FolderIds folders) const;
  BacklogEntry entry_of(const Record& version, PathReason reason) const;
};

}  // namespace syncline
