#pragma once
#include <deque>
#include <set>

#include "node/replica/ledger/member_ids.h"
#include "node/replica/ledger/own_log.h"

namespace syncline::core {

// Opens and resolves conflicts, and posts ConflictChanged for each change. A *conflict* lists a
// version (the *loser*) that has lost against a version whose writer had not seen it. Conflicts are
// replicated through the logs, like versions, and are identified by the loser's id (its *dot*).
//
// A virtual machine that is reverted to a snapshot of its running state uses dots a second time.
// Two different versions with the same dot are called *twins*.
class Conflicts {
 public:
  Conflicts(Env& env, Index& index, OwnLog& log, const MemberIds& members)
      : env_(env), index_(index), log_(log), members_(members) {}

  // Returns the open conflict that `loser` has lost, if any.
  std::optional<Conflict> find_open(FolderId folder, const std::string& path,
                                    const Dot& loser) const;

  // Resolves the open conflicts that Env::is_expendable() now rules out. Call it when a folder has
  // become disposable (a folder for session files), or has got a cache.
  void resolve_expendable(FolderId folder);

  // Opens a conflict for `loser`. Does nothing if it has one already, if a writer that had seen the
  // loser has overwritten it, or if it comes from a restored backup and repeats a known version.
  void open(const Record& loser, const Record& winner);
  void resolve(Conflict conflict);
  // Returns false if there is no such open conflict.
  bool resolve(FolderId folder, const std::string& path, const Dot& loser);
  // Resolves the conflicts whose loser the writer of `version` had seen and has overwritten. If
  // `version` has the same bytes as the loser, only the node that wrote `version` resolves the
  // conflict. Peers then receive the version before the resolution, so that none of them drops the
  // bytes in favor of a version that it may never get.
  void resolve_overwritten_by(const Record& version);
  // Resolves the conflicts whose losing bytes are the path's live file again, as after an
  // administrator has copied them back. For the reason above, only the node that wrote the live
  // version does that, once the version is on its disk.
  void resolve_repeated_by_live(FolderId folder, const std::string& path);
  // Appends the conflict to this node's log as a new entry. This is needed after dots were used
  // twice, because a peer that has another entry under the old entry's dot would never ask for this
  // one. Does not reopen a conflict that has been resolved since.
  void write_again(const Conflict& conflict);
  // Merges a conflict from a peer's log.
  void accept(const Conflict& conflict);

  // Notes that a local application has overwritten `version`. The successor may be overwritten in
  // turn before a peer hears of it. Then only this node knows that `version` was replaced on
  // purpose, and must not be listed as a conflict.
  void remember_overwritten(const std::string& path, const Dot& version, const Hash128& bytes);
  // True if this node has had another version under the dot of `version`, as far as it remembers.
  bool knows_a_twin_of(const Record& version) const;
  // True if this node's history has `version` itself, and not only a twin.
  bool is_in_history(const Record& version) const;

 private:
  // A version that was passed to remember_overwritten(). The path and the hash tell twins apart.
  struct Overwritten {
    std::string path;
    Dot origin;
    Hash128 bytes;
  };

  bool overwrites(const Record& version, const Record& loser) const;
  std::vector<Conflict> related_to(const Record& loser) const;
  bool was_overwritten_here(const Record& version) const;
  bool has_known_bytes(const Record& loser, const Record& winner) const;
  void list_under_new_dot(Conflict conflict);
  void publish(Conflict conflict);
  void append(const Conflict& conflict);  // `conflict.dot` must be the last OwnLog::next_dot()

  Env& env_;
  Index& index_;
  OwnLog& log_;
  const MemberIds& members_;
  std::deque<Overwritten> overwritten_;  // oldest first; bounded, and lost at a restart
};

}  // namespace syncline::core
