#pragma once
#include <set>

#include "node/replica/contents/delta_cache.h"
#include "node/replica/observer/first_scan.h"
#include "node/replica/observer/holds.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Compares what looks find in one folder with the index, and publishes the differences that are an
// application's work. Never changes the disk. Posts PathInspected for each look that it believes.
class Observer {
 public:
  Observer(FolderScope& folder, const Tasks& tasks, const Peers& peers, DeltaCache& deltas,
           IntentLog& intents);

  Races races;
  FirstScan first_scan;
  CrashRecovery crash;
  PowerLoss power_loss;
  Publisher publisher;
  Holds holds;

  // `renaming_below`: a directory below the path is being renamed by this node.
  void observe(const Observation& seen, std::uint64_t as_of, bool renaming_below);
  // Takes an absence that may not be published, see Observed::doubted. If another node's write or
  // deletion waits for the path, lets that be applied. Otherwise leaves the path to the next scan.
  void observe_doubted(const Observation& seen, std::uint64_t as_of);
  // After observe() of a renamed file: true if its old path may count as absent without a look.
  bool proves_vacated(const Observation& moved, std::uint64_t as_of) const;

  // True while a change of the path waits for its delta, and is no version yet.
  bool is_publishing(const std::string& path) const { return publishing_.contains(path); }
  bool is_publishing() const { return !publishing_.empty(); }
  bool is_busy(const std::string& path) const {
    return tasks_.contains(path) || is_publishing(path);
  }

 private:
  bool judge(const Observation& seen, std::uint64_t as_of, bool renaming_below);
  void inspect(Finding& finding);
  bool may_be_side_effect(const Finding& finding) const;
  void on_ignored(Finding& finding);
  void release_hold(Finding& finding);
  void update_problem(const Finding& finding);
  void await_live_metadata(Finding& finding);
  bool is_left_by_crash(Finding& finding);
  void compare(Finding& finding);
  bool is_directory_gone(const Finding& finding);
  bool remove_files_above(const Finding& finding);
  void on_present(Finding& finding);
  bool is_no_news(Finding& finding);
  void adopt_live(const Finding& finding);
  bool start_delta(const Finding& finding);
  void on_delta(const Observation& seen, bool offline, const Hash128& base,
                const Result<SharedBytes>& delta);
  std::optional<Entries::Attachment> attachment_for(const Finding& finding);
  bool do_peers_have(const Finding& finding);

  FolderScope& folder_;
  const Tasks& tasks_;
  const Peers& peers_;
  DeltaCache& deltas_;
  std::set<std::string> publishing_;
  unsigned unique_in_a_row_ = 0;  // new files that were no copies
};

}  // namespace syncline::core
