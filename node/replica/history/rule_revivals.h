#pragma once
#include <map>

#include "node/replica/contents/history_store.h"

namespace syncline::core {

// Brings the access rules (see protocol/access_rule.h) of a revived directory back from the
// history. Without them, the upload that has revived the directory would be public.
//
// Only the node that has deleted the directory does this. Another node may have revived it merely
// because the deletions of its files are still on their way, and a rule would then keep it for
// ever. Use it on the core's thread. The arguments of the constructor must outlive it.
class RuleRevivals {
 public:
  RuleRevivals(FolderScope& folder, const HistoryStore& store, const Peers& peers)
      : folder_(folder), store_(store), peers_(peers) {}

  // Call when `successor` has replaced `version`, before the Scheduler hears of it. The revived
  // files then find their rules pending, and wait for them.
  void on_replaced(const Record& version, const Record& successor);
  // Goes on with the directories that have had to wait for the peers' logs.
  void tick();

 private:
  bool is_own_revival(const Record& version) const;
  void revive(const std::string& rule, std::uint64_t directory_deleted_ms);

  FolderScope& folder_;
  const HistoryStore& store_;
  const Peers& peers_;
  // The deleted rules of revived directories, with the time of the directory's deletion.
  std::map<std::string, std::uint64_t> waiting_;
};

}  // namespace syncline::core
