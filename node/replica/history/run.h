#pragma once
#include "node/replica/history/gap_finder.h"
#include "node/replica/history/protector.h"
#include "node/replica/history/rejection.h"
#include "node/replica/history/renamed_files.h"
#include "node/replica/history/restorer.h"
#include "node/replica/history/selection.h"
#include "node/replica/history/survey.h"

namespace syncline::core {

// Carries out one history command (HistoryOrder), such as a listing or a rewind (a restore of the
// folder to an earlier time), a little in each tick. It reads the versions that all members know
// from a Survey, chooses one version of each path, and hands it to the Restorer. Repeating a run
// does no harm, so after a crash it simply starts over.
class Run {
 public:
  // `resumed` means that the run continues after a restart. It then also waits for members that
  // have not connected yet.
  Run(FolderHistory& history, const Peers& peers, Requests& requests, Survey::Ask ask,
      HistoryOrder what, Hlc began, bool resumed);

  const HistoryOrder order;
  Survey survey;
  Pacer pacer;

  HistoryView& view() { return view_; }
  void on_link_up(const Peer& peer);
  void tick();
  std::uint64_t next_tick_ms() const { return has_more_ ? 0 : kNever; }

 private:
  bool may_go_on();
  void take_slice();
  bool take_step();
  bool hand_over();
  bool check_reach();
  void check_ignore_rules();
  void list(FoundVersion version);
  void consider(FoundVersion version);
  bool removes_from_cache(const FoundVersion& version) const;
  bool prefers(const FoundVersion& version);
  bool is_checked(const Record& change) const;
  bool undeletes(const FoundVersion& version) const;
  bool may_have_gap(const std::string& path) const;
  void end_path();
  std::optional<FoundVersion> take_choice();
  bool was_only_renamed(const FoundVersion& version);
  void end_survey();
  void end(std::optional<Error> error = std::nullopt);

  FolderHistory& history_;
  HistoryView view_;
  Restorer restorer_;
  Protector protector_;
  GapFinder gaps_{order.at_ms, history_.purges, view_};
  Selection selection_{order};
  Rejection rejection_{history_.folder, order, view_};
  // The log entries that must arrive before the run goes on: what the peers had when it started, or
  // when they connected.
  VersionVector awaited_;
  std::uint64_t await_until_ms_;
  std::map<NodeId, unsigned> link_ups_;
  std::string path_;                    // the current one
  std::optional<FoundVersion> choice_;  // the best version so far of the current path
  // The previous path and the version that it gets, until the Restorer has had them.
  std::optional<std::pair<std::string, std::optional<FoundVersion>>> ended_;
  std::optional<RenamedFiles> renamed_;  // only if the order has a pattern
  bool is_drained_ = false;              // the survey has no further version
  bool checked_reach_ = false, surveyed_ = false, has_more_ = true;
};

}  // namespace syncline::core
