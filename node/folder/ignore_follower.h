#pragma once
#include "node/folder/exclusions.h"

namespace syncline {

// Keeps a folder's rules up to date with its ignore file. Loop thread.
//
// Programs replace a file by removing or emptying it first. Without rules for an instant, one
// server's ignored files would overwrite the others'. So a file that is missing, or is only the
// beginning of the one before, counts after it has stayed so for a while. Until then, and while the
// file cannot be read, the last rules stay. The index keeps them across a restart.
class IgnoreFollower {
 public:
  // Calls `changed` after reread() has led to new rules. The references must outlive the follower.
  IgnoreFollower(const FolderContext& context, Exclusions& exclusions,
                 std::function<void()> changed);

  // Sets the rules of a folder that is being opened. Fails if they are unknown.
  Status open(FileSystem& fs);
  // Reads the file on a worker.
  void reread() { read(false); }
  // True while shorter rules wait for their time.
  bool is_waiting() const { return shortened_.has_value(); }
  // Returns why the rules are not those of the file, for `status`; empty if they are.
  const std::string& problem() const { return problem_; }

 private:
  void read(bool has_waited);
  // Returns whether `found` is to take the place of the rules `last`. An entry that is no
  // regular file becomes an empty set of rules.
  bool accepts(Result<IgnoreRules>& found, const std::string& last, bool has_waited);
  void set_rules(IgnoreRules rules);
  std::string stored_name() const;

  const FolderContext& context_;
  Exclusions& exclusions_;
  const std::function<void()> changed_;
  const WorkScheduler::Timer timer_;
  std::optional<std::string> shortened_;  // the text that the timer waits on
  std::string problem_;
};

}  // namespace syncline
