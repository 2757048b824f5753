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

// The most actors (runs of nodes) that a new version's context, the vector of the versions that its
// writer had seen, may name.
inline constexpr std::size_t kMaxContextActors = 128;

// Merges local and received versions into the index, and so decides which version of each path is
// *live* (the winner), and which losers become conflicts. It does that for all folders, even those
// that this node does not sync, so that their records can be forwarded.
//
// It is the only writer of the index's entries, and a path's live version is only ever replaced by
// a newer() one. It calls no other part of the core, but posts internal events.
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

  // Registers a folder that this node syncs. The result is valid until remove_policy().
  Policy& add_policy(FolderId folder, FolderMode mode);
  void remove_policy(FolderId folder) {
    policies_.erase(folder);
    searches_.erase(folder);
  }

  // Returns an empty entry for an unknown path.
  PathEntry get(FolderId folder, std::string_view path) const {
    return index_.get(folder, path).value_or(PathEntry{});
  }
  // Returns the interface for recording what is on a folder's disk. Call add_policy() first.
  Transitions transitions(FolderId folder) { return {env_, index_, folder, policies_.at(folder)}; }
  // Reduces the path's entry to its live version, as if nothing were on the disk. For a folder that
  // this node no longer syncs, or whose directory was replaced.
  void forget_disk(FolderId folder, const std::string& path);
  // Like forget_disk(), but remembers which version was on the disk, because a copy of it has taken
  // its place. The path must show a version. See observer/copied_paths.h.
  void forget_fingerprint(FolderId folder, const std::string& path);

  // Makes a local version from the draft, merges it into the index, and queues it for the peers.
  // `entry` must be the path's current entry.
  void write(Draft draft, PathEntry entry);
  // Writes a copy of a version under a new id, because a virtual machine that was reverted to a
  // snapshot has used the old id twice. The copy is dated just after the original, so it wins and
  // loses against the same versions.
  void write_again(const Record& version);
  // Set and get a replicated value of the cluster's metadata (kClusterFolder). Nullopt deletes the
  // value, and a missing value reads as "".
  void put_value(const std::string& path, const std::optional<Bytes>& value);
  Bytes value(const std::string& path) const;
  // Returns the time that write() would give to the draft.
  Hlc time_of(const Draft& draft);
  // Merges an entry of a peer's log.
  void accept(Entries::Item item, const NodeId& sender);
  // Notes that this node holds the logs up to these positions.
  void advance(const VersionVector& positions) { index_.advance(positions); }
  // Brings back a deleted or replaced directory at or above `path`, if a live path still needs it.
  // The search for such a path among many ignored ones is left to continue_revivals().
  void revive_directories(FolderId folder, const std::string& path);
  void continue_revivals(FolderId folder);
  bool has_open_revivals(FolderId folder) const { return searches_.contains(folder); }
  // Makes all directories above `path` live, with the attributes that their tombstones remember.
  // Call it for a version of this node that no application has put on the disk, such as a restored
  // one, because no read would publish those directories.
  void ensure_parents(FolderId folder, const std::string& path);
  // True if `version` is a file or symlink that this node wrote in the place of a directory, while
  // paths below it are still live. That happens when this node was restored from a backup, and
  // peers send it the versions that it wrote after that backup. The deletions of those paths have
  // probably yet to arrive, so the directory must not be brought back for them.
  bool awaits_removals_below(const Record& version) const;

  // Garbage collection: erases the path's entry if `live` is a tombstone (the record of a deletion)
  // that is old enough, has been applied, and has no open conflict.
  void collect(const Record& live);
  // Deletes the path again if this node once had `version`, and has garbage-collected the path's
  // tombstone since. For a peer that comes back from an old backup.
  void delete_if_collected(const Record& version);
  // The same two for conflicts. The first erases a stored conflict that is resolved and old enough.
  // The second resolves a peer's open conflict again, if this node has erased its resolution.
  void collect(const Conflict& conflict);
  void resolve_if_collected(const Conflict& conflict);
  // Garbage-collects the tombstone of a file in a disposable folder (one for a web site's session
  // files).
  void dispose(const PathEntry& entry);
  // Writes a tombstone that beats `version`, and loses to every later write.
  void repeat_deletion(Record version);

  HistoryTable history_table(FolderId folder) { return {index_, folder}; }

  void end_recovery(FolderId folder) { index_.end_recovery(folder); }
  void end_old_copy(FolderId folder) { index_.set_old_copy(folder, false); }
  // Stores the block signature of a file's new content if the file is likely to be edited, so that
  // the edit can be sent as a delta. Drops the signature of `old`, unless another path has that
  // content.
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
  // These four are defined in revivals.cpp.
  bool revive_if_needed(FolderId folder, const std::string& directory, std::string after);
  void revive(FolderId folder, std::string_view path);
  void narrow_revived_mode(const Record& unseen);
  bool undo_needless_revival(const Record& revival, const PathEntry& entry);

  Env& env_;
  Index& index_;
  std::map<FolderId, Policy> policies_;
  // The deleted directories that are still being searched, each with the last path that was read.
  // No inner map is empty.
  std::map<FolderId, std::map<std::string, std::string>> searches_;
};

}  // namespace syncline::core
