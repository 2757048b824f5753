#pragma once
#include "node/daemon/cluster/links.h"
#include "node/daemon/drivers/pending_replies.h"
#include "node/daemon/folders/folders.h"
#include "node/folder/recovery/suspect_tree.h"

namespace syncline {

// Carries out `syncline folder refill`. While the folder is paused, the index forgets every entry
// that is not exactly a version, and then all that the index does not know leaves the tree. So the
// scan after the pause finds nothing to publish, and the applier fetches what is missing.
//
// After an error or a crash the folder stays paused, and a second run does the rest.
class Refiller {
 public:
  Refiller(Loop& loop, WorkScheduler& scheduler, ReplicaDriver& driver, Folders& folders,
           const Links& links)
      : scheduler_(scheduler),
        driver_(driver),
        folders_(folders),
        links_(links),
        clients_(loop, [this] { poll(); }) {}

  // Starts or joins the one run. Answers when it ends, or at the timeout with the progress so far.
  void refill(const RefillRequest& request, ControlAnswer answer);
  void poll();  // call every turn

 private:
  enum class Phase : std::uint8_t { over, closing, cleaning, filling };
  struct Run {
    Phase phase = Phase::over;
    FolderId folder = 0;
    std::shared_ptr<SuspectTree> tree{};  // while cleaning
    RefillReply reply{};
    Status result{};
    std::uint64_t least_pending = UINT64_MAX;
    Clock::time_point deadline = Clock::time_point::max();  // for the next progress in filling
  };
  bool has_source(FolderId folder) const;
  Status start(const LocalFolder& folder);
  void open_tree();
  bool may_clean();
  void inspect(const std::string& after);
  void take(const SuspectTree::Inspection& inspection);
  void sweep();
  void resume();
  void check_filling();
  void stay_paused(const Error& error);
  void end(Status result);

  WorkScheduler& scheduler_;
  ReplicaDriver& driver_;
  Folders& folders_;
  const Links& links_;
  PendingReplies clients_;
  Run run_;  // the latest
};

}  // namespace syncline
