#pragma once
#include <map>

#include "node/replica/ledger/conflicts.h"
#include "node/replica/ledger/draft.h"
#include "node/replica/ledger/gc_watermark.h"
#include "node/replica/ledger/transitions.h"
#include "node/replica/ledger/unverified_dots.h"
#include "node/replica/ledger/value_paths.h"
#include "storage/index/history_table.h"

namespace syncline::core {

// Actors that the context of a new version may name.
inline constexpr std::size_t kMaxContextActors = 128;

// The versions and conflicts of all folders, also of folders that this node does not have. The only
// writer of the index's entries. Calls no other part; posts internal events.
class Ledger {
 public:
  Ledger(Env& env, Index& index);

  MemberIds members;
  LogicalClock clock;
  LogGuard guard;
  OwnLog log;
  Conflicts conflicts;
  UnverifiedDots unverified_dots;
  GcWatermark gc_watermark;
  ValuePaths value_paths;

  // The policy lives until remove_policy().
  Policy& add_policy(FolderId folder, FolderMode mode);
  void remove_policy(FolderId folder) { policies_.erase(folder); }

  // Returns an empty entry for an unknown path.
  PathEntry get(FolderId folder, std::string_view path) const {
    return index_.get(folder, path).value_or(PathEntry{});
  }
  // The folder must have a policy.
  Transitions transitions(FolderId folder) { return {env_, index_, folder, policies_.at(folder)}; }
  // Forgets what the disk has shown at a path of a folder that this node has given up.
  void forget_disk(FolderId folder, const std::string& path);

  // Makes a version, merges it into `entry`, and queues it for the peers.
  void write(Draft draft, PathEntry entry);
  // Writes a copy of a version under a new dot. The copy takes the version's place among the
  // others.
  void write_again(const Record& version);
  // Set and get a value of the cluster's own folder. Nullopt deletes; a missing value reads as "".
  void put_value(const std::string& path, const std::optional<Bytes>& value);
  Bytes value(const std::string& path) const;
  // Returns the time that write() would give to the draft.
  Hlc time_of(const Draft& draft);
  // Merges an entry of a peer's log.
  void accept(Entries::Item item, const NodeId& sender);
  // Notes that this node holds the logs up to these positions.
  void advance(const VersionVector& positions) { index_.advance(positions); }
  // Writes directory versions where live paths at or below `path` lack their directory.
  void revive_directories(FolderId folder, const std::string& path);
  // True for a file or link of this node that a restore has made it forget, while older paths below
  // it are live. Their removal is probably in a log that has yet to arrive.
  bool awaits_removals_below(const Record& version) const;

  // Erases the path of a live record, if that is a tombstone with nothing left to do here.
  void collect(const Record& live);
  // Writes a new tombstone if this node once held `version` and has collected its path since.
  void delete_if_collected(const Record& version);
  // Erases the tombstone of a file in a disposable folder.
  void dispose(const PathEntry& entry);
  // Writes a tombstone that beats `version`, and loses to every later write.
  void repeat_deletion(Record version);

  HistoryTable history_table(FolderId folder) { return {index_, folder}; }

  void end_recovery(FolderId folder) { index_.end_recovery(folder); }
  void end_old_copy(FolderId folder) { index_.set_old_copy(folder, false); }
  // Keeps the signature of a file's new content if it is likely to be edited, for a delta. Drops
  // the signature of `old` unless another path has that content.
  void replace_signature(FolderId folder, const std::string& path, const Content& old,
                         const Hash128& hash, const Signature* signature);

 private:
  Policy policy_of(FolderId folder) const;
  void accept(const Record& record, std::optional<Entries::Attachment> attachment,
              const NodeId& sender);
  bool may_be_unseen(const Record& loser, const Record& winner) const;
  bool merge_into(PathEntry& entry, const Record& record);
  void store(const Record& record, const PathEntry& entry);
  bool is_old(Hlc time) const;
  bool follows_disposed_file(const Record& record) const;
  void undo_loss(FolderId folder, const std::string& path);
  void prune_context(VersionVector& context) const;
  void keep_attributes(const Record& loser);
  // In revivals.cpp.
  void revive(FolderId folder, std::string_view path);
  void keep_closed(const Record& unseen);
  bool undo_needless_revival(const Record& revival, const PathEntry& entry);

  Env& env_;
  Index& index_;
  std::map<FolderId, Policy> policies_;
};

}  // namespace syncline::core
