#pragma once
#include <functional>

#include "node/daemon/commands/runs/command_context.h"
#include "node/daemon/folders/unset_owners.h"
#include "protocol/control/explain.h"

namespace syncline {

// Finds out why a path is as it is on this server. The replica knows only what reads have reported,
// so this also asks the disk. It reads no file, and changes nothing.
class PathInspector : CommandContext {
 public:
  PathInspector(const CommandContext& context, const UnsetOwners& owners)
      : CommandContext(context), owners_(owners) {}

  // Calls `done` exactly once, at once or when a worker has asked the disk. `path` is canonical.
  void inspect(FolderId folder, const std::string& path, std::function<void(PathDiagnostic)> done);

 private:
  PathDiagnostic ask_replica(FolderId folder, const std::string& path, Kind on_disk) const;

  const UnsetOwners& owners_;
  std::size_t running_ = 0;  // tasks on workers
};

}  // namespace syncline
