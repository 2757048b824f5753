#pragma once
#include <set>

#include "node/replica/observer/publisher.h"

namespace syncline::core {

// Judges what a power loss has left in one folder.
//
// The disk may show what the index has forgotten: applied files, published files, and torn files
// that lack some bytes. So a difference is no news yet. The evidence is the VersionMark that an
// apply leaves, and the members' records once they have all arrived. What neither explains is an
// application's work, and is published. Each rule has its scenario in tests/regress/power_loss_*.
class Leftovers {
 public:
  Leftovers(FolderScope& folder, PowerLoss& power, DistrustedPaths& distrusted,
            CrashRecovery& crash, Publisher& publisher)
      : folder_(folder),
        power_(power),
        distrusted_(distrusted),
        crash_(crash),
        publisher_(publisher) {}

  // Returns true if the finding is dealt with, or has to wait for the members.
  bool judge(Finding& finding);
  // Lists a loser again that was found among the kept versions. The index may have forgotten it.
  void relist(const Record& loser);

 private:
  bool judge_absent(Finding& finding);
  void judge_present(Finding& finding);
  bool judge_by_mark(Finding& finding);
  bool is_damaged(const Finding& finding) const;
  std::optional<OnDisk> as_former_version(const Finding& finding) const;
  bool was_written_over_known(const Finding& finding) const;
  void settle(Finding& finding, std::optional<OnDisk> disk);
  void yield_to_live(Finding& finding);
  void publish(Finding& finding, bool dated_by_ctime);
  bool is_own(const Dot& dot) const { return folder_.ledger.members.is_own(dot); }

  FolderScope& folder_;
  PowerLoss& power_;
  DistrustedPaths& distrusted_;
  CrashRecovery& crash_;
  Publisher& publisher_;
  std::set<Dot> displaced_;  // live versions that a forgotten apply has moved to the kept versions
};

}  // namespace syncline::core
