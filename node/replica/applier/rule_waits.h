#pragma once
#include <map>
#include <set>

#include "node/replica/base/throttle.h"
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

class Applier;

// Decides which pending paths of a folder wait for a *rule*: a file that has to be on the disk
// before them. That is an access rule above the path (see protocol/access_rule.h), or the ignore
// file on a new member (see FirstContact). A rule is urgent while paths wait for it. One that
// `status` lists as impossible to apply holds nothing back.
//
// A file also waits for a rule that was deleted with its directory, if it was written under that
// rule. Its writer then still has the rule, and is about to publish it again (see KeptRules).
class RuleWaits {
 public:
  RuleWaits(FolderScope& folder, Applier& applier, const Peers& peers)
      : folder_(folder), applier_(applier), peers_(peers) {}

  // True if the version has to wait for a rule. The Backlog or Retries then offer its path again.
  // `entry` is the path's entry. Neither argument may point into the index.
  bool holds_back(const Record& version, const PathEntry& entry);
  // True if an access rule above the path is not on the disk yet.
  bool lacks_rule_above(const std::string& path) const;
  // True if the entry is the deletion of an access rule, and files that it protects are still to be
  // deleted. That happens if a directory was renamed, or moved out of the folder.
  bool is_still_needed(const PathEntry& entry) const;
  // Call when a path's entry has changed.
  void on_changed(const std::string& path);

  const std::set<std::string>& awaited() const { return awaited_; }
  // Call in each tick. Returns true if it is time to go through awaited(). That is in every tick
  // unless there are many, as when a server joins.
  bool tick();
  // Removes the rules that hold nothing back any more from awaited(), and returns them.
  std::vector<std::string> take_ended();

 private:
  // The wait of one server's files for a rule that went with its directory.
  struct Return {
    Dot tombstone{};
    ActorId run{};               // of the writer, while it is connected
    std::uint64_t since_ms = 0;  // monotonic; reset when `run` or `is_known_to_writer` changes
    bool is_known_to_writer = false, is_given_up = false;
    std::optional<std::uint64_t> announces{};  // Peer::announces when the time had run out
  };

  bool is_coming(const std::string& rule) const;
  bool is_returning(const std::string& rule) const;
  bool awaits_return(const std::string& rule, const Record& file);
  void revert_local_deletion(const std::string& rule);
  void await(const std::string& rule);
  std::string rule_for(const Record& version, const PathEntry& entry);

  FolderScope& folder_;
  Applier& applier_;
  const Peers& peers_;
  std::set<std::string> awaited_;
  std::map<std::string, std::map<NodeId, Return>> returns_;  // by rule and writer
  Throttle visits_;
  // The last directory above which no rule was coming. Files mostly arrive directory by directory.
  std::optional<std::string> free_directory_;
};

}  // namespace syncline::core
