#pragma once
#include <atomic>

#include "node/daemon/commands/runs/command_context.h"
#include "node/replica/runs/purge_run.h"

namespace syncline {

// Finds out what the servers may still have of the contents that a purge covers. For this server,
// it asks the replica, and then looks in the places that the index does not follow: some of the
// store, and ignored files. Changes nothing. Loop thread.
class PurgeInspector : CommandContext {
 public:
  explicit PurgeInspector(const CommandContext& context);

  // Asks a member or this node, as PurgeRun::Host::ask does. All `listeners` get the answer.
  bool ask(const NodeId& member, const PurgeQuery& query);
  std::set<PurgeRun*> listeners;

 private:
  void on_message(const NodeId& peer, const PurgeMessage& message);
  Async<bool> answer(NodeId member, PurgeQuery purge);
  Async<Remainder> inspect_path(const PurgeQuery& purge);
  Async<Remainder> inspect_pattern(const PurgeQuery& purge);
  Async<Remainder> inspect_former_store(FolderId folder);
  bool is_ignored_as(FolderId folder, const std::string& path, Kind kind) const;

  std::size_t running_ = 0;  // tasks on workers
  // The names that the search for a pattern has seen so far; nullopt if none is running.
  std::optional<std::atomic<std::uint64_t>> searched_;
};

}  // namespace syncline
