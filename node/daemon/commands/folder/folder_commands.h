#pragma once
#include "node/daemon/commands/runs/command_context.h"

namespace syncline {

// The parts of `syncline folder` that need more than this node's Folders. Each has a file of its
// own. Loop thread.
class FolderCommands : CommandContext {
 public:
  explicit FolderCommands(const CommandContext& context) : CommandContext(context) {}

  // Returns the folder that `syncline folder add` means by `name`. That is the cluster's folder of
  // this name while some member syncs it. Once all have removed it, the folder is *retired*, and
  // the name stands for a new one. Error::refused: a member that is down may still sync it, or has
  // the only ignore file, which `directory` lacks.
  Result<ClusterFolder> choose_generation(const std::string& name,
                                          const std::string& directory) const;
  // A removed folder sends nothing any more, so another member must first confirm that it has all
  // of the folder's files. Error::refused: none has done so within a few seconds. Error::busy:
  // another removal is waiting for its confirmation.
  AsyncReply remove(FolderRemoveRequest request);
  AsyncReply revert(RevertRequest request);
  Async<Result<LossesReply>> losses(LossesRequest request);

 private:
  bool is_kept_by_founder(FolderId folder) const;
  std::vector<NodeId> absent_holders_of_rules(FolderId folder, const std::string& directory) const;
  Result<ControlReply> decline(const std::string& name, const Error& unknown);
  Async<Status> await_other_copy(FolderId folder);
  Result<Folders::Location> place_of(const std::string& folder, const std::string& path) const;

  bool is_removing_ = false;
};

}  // namespace syncline
