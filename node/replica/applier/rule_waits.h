#pragma once
#include <set>

#include "node/replica/applier/applier.h"
#include "node/replica/base/throttle.h"

namespace syncline::core {

// Decides which pending paths of a folder wait for a *rule*: a file that has to be on the disk
// before them. That is an access rule above the path (see protocol/access_rule.h), or the ignore
// file on a new member (see FirstContact). A rule is urgent while paths wait for it. One that
// `status` lists as impossible to apply holds nothing back.
class RuleWaits {
 public:
  RuleWaits(FolderScope& folder, Applier& applier) : folder_(folder), applier_(applier) {}

  // True if the pending path has to wait for a rule, which is then among awaited().
  bool holds_back(const PathEntry& entry);
  // True if the entry is the deletion of an access rule, and files that it protects are still to be
  // deleted. That happens if a directory was renamed, or moved out of the folder.
  bool is_still_needed(const PathEntry& entry) const;
  // Call when a path's entry has changed.
  void on_changed(const std::string& path) {
    if (is_access_rule(path)) free_directory_.reset();
  }

  const std::set<std::string>& awaited() const { return awaited_; }
  // Call in each tick. Returns true if it is time to go through awaited(). That is in every tick
  // unless there are many, as when a server joins.
  bool tick();
  // Removes the rules that hold nothing back any more from awaited(), and returns them.
  std::vector<std::string> take_ended();

 private:
  bool is_coming(const std::string& rule) const;
  void await(const std::string& rule);
  std::string rule_for(const PathEntry& entry);

  FolderScope& folder_;
  Applier& applier_;
  std::set<std::string> awaited_;
  Throttle visits_;
  // The last directory above which no rule was coming. Files mostly arrive directory by directory.
  std::optional<std::string> free_directory_;
};

}  // namespace syncline::core
