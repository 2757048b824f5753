#pragma once
#include "node/folder/exclusions.h"
#include "node/replica/api/stored_rules.h"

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
  void adopt(const IgnoreRules& rules);
  // True while the file is missing or shortened, and that has not taken effect yet.
  bool is_waiting() const { return shortened_.has_value(); }
  // Returns why the rules are not those of the file, for `status`; empty if they are.
  const std::string& problem() const { return problem_; }

 private:
  // The two lists that the rules consist of. Only a send-only folder has the second.
  struct Texts {
    std::string own{}, cluster{};
    bool operator==(const Texts&) const = default;
    bool is_beginning_of(const Texts& earlier) const;
  };
  struct Loaded {
    Texts texts;
    IgnoreRules rules;
  };

  static Loaded compose(std::string own, const StoredClusterRules& cluster, const HashKey& key,
                        const std::string& folder_path);
  static Result<Loaded> load(FileSystem& fs, const StoredClusterRules& cluster, const HashKey& key,
                             const std::string& folder_path);
  Loaded with_cluster_rules(std::string own) const;
  void read(bool has_waited);
  // Returns whether `found` is to replace the rules. If the ignore file is not a regular file, sets
  // `found` to rules without it.
  bool accepts(Result<Loaded>& found, bool has_waited);
  // Returns true if the text has changed, and not only the hashes of its sources.
  bool set_rules(Loaded loaded);

  const FolderContext& context_;
  Exclusions& exclusions_;
  const std::function<void()> changed_;
  const WorkScheduler::Timer timer_;
  Texts in_force_;
  std::optional<Texts> shortened_;  // applies if it lasts until the timer
  std::string problem_;
};

}  // namespace syncline
