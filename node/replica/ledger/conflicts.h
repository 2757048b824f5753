#pragma once
#include <deque>
#include <set>

#include "node/replica/ledger/member_ids.h"
#include "node/replica/ledger/own_log.h"

namespace syncline::core {

// Opens and resolves conflicts. Posts ConflictChanged for each change.
class Conflicts {
 public:
  Conflicts(Env& env, Index& index, OwnLog& log, const MemberIds& members)
      : env_(env), index_(index), log_(log), members_(members) {}

  // Returns the open conflict that `loser` has lost, if any.
  std::optional<Conflict> find_open(FolderId folder, const std::string& path,
                                    const Dot& loser) const;

  // In a disposable folder no conflict is opened, and those that peers open are resolved at once.
  // This resolves those from before it became disposable.
  void resolve_all(FolderId folder);

  // Lists `loser`, unless it is listed, somebody has overwritten it knowingly, or it is an old copy
  // of known bytes.
  void open(const Record& loser, const Record& winner);
  void resolve(Conflict conflict);
  // Returns false if there is no such open conflict.
  bool resolve(FolderId folder, const std::string& path, const Dot& loser);
  // Resolves the conflicts whose loser the writer of `version` has overwritten knowingly. If
  // `version` repeats the loser's bytes, only its writer does so. Its log then has the version
  // before the resolution, and no member gives up the bytes for a version that it may never get.
  void resolve_overwritten_by(const Record& version);
  // Writes the conflict under a new dot, unless this node knows a later state of it.
  void write_again(const Conflict& conflict);
  // Merges a conflict from a peer's log.
  void accept(const Conflict& conflict);

  // Notes that a local application has overwritten `version`. The successor may be overwritten in
  // turn before a peer hears of it. Then only this node knows that `version` is no conflict.
  void remember_overwritten(const std::string& path, const Dot& version, const Hash128& bytes);
  // True if this node has had another version under the dot of `version`, as far as it remembers.
  bool knows_a_twin_of(const Record& version) const;
  // True if this node's history has `version` itself, and not only a twin.
  bool is_in_history(const Record& version) const;

 private:
  // A machine that was reverted uses a dot twice. The bytes or the path tell the two entries apart.
  struct Overwritten {
    std::string path;
    Dot origin;
    Hash128 bytes;
  };

  bool overwrites(const Record& version, const Record& loser) const;
  bool was_overwritten_here(const Record& version) const;
  bool has_known_bytes(const Record& loser, const Record& winner) const;
  void list_under_new_dot(Conflict conflict);
  void publish(Conflict conflict);
  void append(const Conflict& conflict);  // its dot is this actor's latest

  Env& env_;
  Index& index_;
  OwnLog& log_;
  const MemberIds& members_;
  std::deque<Overwritten> overwritten_;  // the latest last
};

}  // namespace syncline::core
