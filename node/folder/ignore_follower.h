#pragma once
#include "node/folder/exclusions.h"

namespace syncline {

// Keeps a folder's rules up to date with its ignore file. Use it on the event loop's thread.
//
// Some programs replace a file by removing or emptying it first. If the rules were gone for that
// instant, one server's ignored files would overwrite those of the others. So if the file is
// missing, or its text is only a prefix of the previous text, that takes effect only after it has
// stayed so for a while. Until then, and while the file cannot be read, the previous rules apply.
// The index keeps them across a restart.
class IgnoreFollower {
 public:
  // Calls `changed` after reread() has led to new rules. The references must outlive the follower.
  IgnoreFollower(const FolderContext& context, Exclusions& exclusions,
                 std::function<void()> changed);

  // Sets the rules of a folder that is being opened. Fails if the file cannot be read, and the
  // index has no earlier rules either.
  Status open(FileSystem& fs);
  // Reads the file on a worker.
  void reread() { read(false); }
  // Sets the rules that a command has just written, without the wait for a shortened file. The
  // write must have run on the strand kIgnoreFile, so that no older read can follow.
  void adopt(IgnoreRules rules);
  // True while the file is missing or shortened, and that has not taken effect yet.
  bool is_waiting() const { return shortened_.has_value(); }
  // Returns why the rules are not those of the file, for `status`; empty if they are.
  const std::string& problem() const { return problem_; }

 private:
  void read(bool has_waited);
  // Returns whether `found` is to replace the rules with the text `last`. If the ignore file is not
  // a regular file, sets `found` to an empty set of rules.
  bool accepts(Result<IgnoreRules>& found, const std::string& last, bool has_waited);
  void set_rules(IgnoreRules rules);
  std::string stored_name() const;

  const FolderContext& context_;
  Exclusions& exclusions_;
  const std::function<void()> changed_;
  const WorkScheduler::Timer timer_;
  // The shortened text, which applies if it lasts until the timer.
  std::optional<std::string> shortened_;
  std::string problem_;
};

}  // namespace syncline
