#pragma once
#include <map>

#include "node/daemon/cluster/links.h"
#include "node/daemon/commands/purge/purge_inspector.h"
#include "node/daemon/folders/command_paths.h"
#include "node/replica/runs/purge_run.h"

namespace syncline {

// Carries out `syncline history purge`: gives each PurgeRun its clock and its links, and puts its
// result into words. Also answers the members' questions about their purges. Loop thread.
class PurgeCommand {
 public:
  PurgeCommand(Loop& loop, WorkScheduler& scheduler, ReplicaDriver& driver, const Members& members,
               const Folders& folders, Links& links);

  void purge(const PurgeRequest& request, ControlAnswer answer);
  // Advances the runs, and answers their clients. Call every turn.
  void poll();

 private:
  // A run that is confirmed goes on without its client.
  struct Job {
    PurgeRequest request;  // the first one, but with the latest `dry_run` and `timeout_ms`
    std::optional<PurgeRun> run{};
    ControlAnswer answer{};  // empty while no client waits
    std::uint64_t asked_ms = 0;
    bool has_saved_related = false;
  };
  Result<PurgeTarget> target_of(const PurgeRequest& request) const;
  Result<std::uint64_t> start(const PurgeRequest& request);
  bool ask(const NodeId& member, const PurgeQuery& query);
  void on_message(const NodeId& peer, const PurgeMessage& message);
  void add_result(const PurgeRun& run, PurgeReply& reply) const;
  Result<ControlReply> reply_of(std::uint64_t id, const Job& job) const;

  ReplicaDriver& driver_;
  const Members& members_;
  const Folders& folders_;
  Links& links_;
  const CommandPaths paths_{driver_, folders_};
  PurgeInspector inspector_;
  Loop::Alarm& alarm_;
  std::map<std::uint64_t, Job> jobs_;
  std::uint64_t last_id_ = 0;
};

}  // namespace syncline
