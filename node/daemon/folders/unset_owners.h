#pragma once
#include <set>

#include "node/daemon/folders/folders.h"
#include "node/daemon/folders/owner_survey.h"
#include "node/loop/scheduler.h"

namespace syncline {

// Keeps track of the owners, groups and ACL entries that this node could not set, because it is not
// root or lacks the name, as when LDAP answers late at boot. Tells `status` and `verify` where that
// shuts the site out, and sets them once it can.
//
// It remembers pairs of a name and a stand-in, not paths. Only while there is such a pair does it
// search the index.
class UnsetOwners final : private IndexListener {
 public:
  UnsetOwners(WorkScheduler& scheduler, ReplicaDriver& driver, const Folders& folders);
  void open();  // call after ReplicaDriver::open()

  struct Problem {
    std::string path, text;
  };
  // Returns up to two problems: the directories to which their owner cannot write, and the entries
  // that lack the rights of an unknown name. Each has the first path, and a line about all of them.
  std::vector<Problem> problems(FolderId folder) const;
  // Returns the user who should own the entry, if this node could not set that owner.
  std::optional<std::string> unset_user(FolderId folder, const PathEntry& entry) const;

 private:
  struct State {
    std::set<Ownership> seen;   // in this run
    std::set<Ownership> fresh;  // some of `seen`, not judged yet
    Remedies unset;             // the keys are in the index, too
    bool stale = true;          // a survey is due
    std::string cursor;         // the last path that was fixed, if the survey ended early
    OwnerSurvey survey;         // the last complete one
  };
  struct Outcome {
    Remedies unset;
    std::optional<OwnerSurvey> survey;
  };
  void on_entry(FolderId folder, std::string_view path, const PathEntry& was,
                const PathEntry& is) override;
  void schedule();
  void check();
  void check(FolderId folder, State& state, const DiskTraits& traits);
  void take(FolderId folder, Outcome outcome);
  void store(FolderId folder, Remedies unset);

  WorkScheduler& scheduler_;
  ReplicaDriver& driver_;
  const Folders& folders_;
  const WorkScheduler::Timer timer_;
  std::map<FolderId, State> states_;
  std::size_t running_ = 0;       // tasks on workers
  Clock::time_point earliest_{};  // for the next check
};

}  // namespace syncline
