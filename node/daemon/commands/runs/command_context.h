#pragma once
#include "node/daemon/cluster/links.h"
#include "node/daemon/drivers/coroutines.h"
#include "node/daemon/folders/command_paths.h"
#include "node/replica/runs/wait_group.h"

namespace syncline {

using AsyncReply = Async<Result<ControlReply>>;

// The private base of every command: the parts of the node that it works with, which must outlive
// it, and the steps that its coroutines can await. Loop thread.
struct CommandContext {
  const Home& home_;
  WorkScheduler& scheduler_;
  Coroutines& work_;
  ReplicaDriver& driver_;
  const Members& members_;
  Folders& folders_;
  Links& links_;

  CommandPaths paths() const { return {driver_, folders_}; }
  bool has_history(FolderId folder) const;
  std::string name_of(const ActorId& actor) const;  // of its server
  bool is_linked(const NodeId& peer) const;
  std::vector<std::string> absent_servers() const;  // which get a change only when they reconnect
  WaitGroup new_waits() const;

  // Awaits what `work` returns on a worker. The other arguments are as for WorkScheduler::run().
  template <class Work>
  auto on_worker(Priority priority, Work work, std::string strand = "") const {
    return called_back<std::invoke_result_t<Work&>>(
        [=, this](auto done) { scheduler_.run(strand, priority, work, done); });
  }
  // Returns once the changes of the replica so far are committed, or their commit has failed.
  Async<bool> commit() const;
  // Returns the result of the order. `watch` gets the ID and the progress of its run in every turn.
  using WatchHistory = std::function<void(std::uint64_t, const HistoryView&)>;
  Async<Result<HistoryView>> run_history(HistoryOrder order, WatchHistory watch = {}) const;
};

// For a run that has expired, or is from before a restart.
std::unexpected<Error> unknown_run();

}  // namespace syncline
