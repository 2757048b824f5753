#pragma once
#include "node/daemon/commands/recovery/recovery_plan.h"
#include "node/daemon/commands/runs/runs.h"

namespace syncline {

// One `rewind`, `restore` or `reject`, from its plan to its verdict. Loop thread.
class Recovery final : public CommandRun {
 public:
  Recovery(const CommandContext& context, const RewindRequest& request, Arrivals& arrivals)
      : CommandRun(context), arrivals_(arrivals), request_(request) {}

 private:
  // Those from `measuring` to `writing` are one run of the replica for each folder that needs it.
  enum class Phase : std::uint8_t {
    waiting,    // for the peers' versions, because a run cannot undo what has not arrived
    measuring,  // finds when the mass change has ended, or a directory's removal has begun
    checking,   // finds the gaps in the history
    planning,   // the dry run, which a confirmation repeats
    writing,    // with RewindRequest::check, a dry run that finds what is not written
    verifying,  // waits for the disks of all servers
  };
  using Part = PinnedRecovery::Part;

  AsyncReply carry_out() override;
  AsyncReply check_again(Result<ControlReply> result) override;
  ControlReply progress() override;
  // True if a dry run that lists all paths pauses until a client has fetched some.
  bool has_news() const override;

  Async<bool> await_versions();
  Async<Status> plan();
  Async<Status> write();
  Result<ControlReply> result_of(const Status& done);
  std::optional<HistoryOrder> order_for(const Part& part) const;
  Async<Status> run_phase(Phase phase);
  Async<Status> run_part(Part& part, HistoryOrder order);
  bool may_add_lines();
  std::string shown(FolderId folder, const std::string& path) const;
  Error with_hint(Error miss, const PinnedRecovery::Argument& argument) const;
  void take_result(Part& part, const HistoryView& view);
  void refuse(const Part& part, const PinnedRecovery::Argument& argument, const std::string& miss);
  void take_targets(Part& part, const HistoryView& view);
  std::vector<std::string> paths_to_verify(const HistoryView& view) const;

  Arrivals& arrivals_;
  RewindRequest request_;
  std::vector<Part> parts_;
  RewindReply reply_;
  Phase phase_ = Phase::waiting;
  std::optional<Hlc> began_;
  std::uint64_t run_ = 0;  // of the replica, or 0
  // The arguments that have selected something in this phase: as typed, and as pinned.
  std::set<std::string> found_, listed_;
  Bytes facts_;                                           // for the plan's token
  std::map<FolderId, std::vector<std::string>> written_;  // the paths to verify
  bool has_lost_lines_ = false;
};

}  // namespace syncline
