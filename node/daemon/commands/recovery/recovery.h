#pragma once
#include "node/daemon/commands/recovery/recovery_plan.h"
#include "node/daemon/commands/runs/arrivals.h"

namespace syncline {

// What a Recovery works with. All of it must outlive the recovery.
struct RecoveryContext {
  ReplicaDriver& driver;
  const Members& members;
  const Folders& folders;
  const Links& links;
  Arrivals& arrivals;
};

// One `rewind`, `restore` or `reject`, from its plan to its verdict. Loop thread.
class Recovery {
 public:
  Recovery(const RecoveryContext& context, const RewindRequest& request, PinnedRecovery pinned);

  // Call every turn, until is_over(). It must not be destroyed earlier.
  void poll();
  bool is_over() const { return phase_ == Phase::over; }
  // True if a dry run that lists all paths pauses until take_reply() has fetched some.
  bool has_lines() const;
  // Returns the progress, or the result once is_over().
  Result<RewindReply> take_reply();

 private:
  // A phase that the request does not need is passed at once. Those from `measuring` to `writing`
  // are one run of the replica for each folder.
  enum class Phase : std::uint8_t {
    waiting,    // for the peers' versions, because a run cannot undo what has not arrived
    measuring,  // finds when the mass change has ended, or a directory's removal has begun
    checking,   // finds the gaps in the history
    planning,   // the dry run, which a confirmation repeats
    writing,
    verifying,  // waits for the disks of all servers
    over,
  };
  using Part = PinnedRecovery::Part;

  bool has_versions();
  std::optional<HistoryOrder> order_for(const Part& part) const;
  Result<const HistoryView*> run_for(Part& part);
  bool advance_runs();
  void take_error(const Part& part, Error error);
  void report_skipped(const Part& part);
  std::string shown(FolderId folder, const std::string& path) const;
  Error with_hint(Error miss, const PinnedRecovery::Argument& argument) const;
  void take_lines(const HistoryView& view);
  void take_result(Part& part, const HistoryView& view);
  void refuse(const Part& part, const PinnedRecovery::Argument& argument, const std::string& miss);
  void take_targets(Part& part, const HistoryView& view);
  void end_phase();
  void end_planning();
  void verify(const HistoryView& view);
  void take_missing(FolderId folder, const std::vector<Arrivals::Missing>& missing);
  void advise(std::string advice);

  const RecoveryContext context_;
  RewindRequest request_;
  PinnedRecovery pinned_;  // as it was before `measuring`, to plan again
  std::vector<Part> parts_;
  RewindReply reply_, before_planning_;
  std::optional<Error> error_;
  Phase phase_ = Phase::waiting;
  WaitGroup versions_;
  const Clock::time_point versions_deadline_;
  std::optional<Hlc> began_;
  std::size_t part_ = 0, open_checks_ = 0;
  std::uint64_t run_ = 0;  // of the replica, for `part_`
  // The arguments that have selected something in this phase: as typed, and as pinned.
  std::set<std::string> found_, listed_;
  Bytes facts_;  // for plan_token()
};

}  // namespace syncline
