#pragma once
#include "node/replica/ledger/policy.h"

namespace syncline::core {

// Changes what the index says about one folder's disk. The Ledger itself stores new versions,
// erases old tombstones, and forgets the disk of a removed or replaced folder. ARCHITECTURE.md
// draws the states.
//
// The *live* version of a path is the winner among its known versions. A *placeholder* is something
// on the disk that belongs to no version. A *held* path is deliberately not synced.
//
// No transition can fail; a wrong starting state is a bug, and fails a CHECK. A returned PathEntry
// is the new entry. Get an object from Ledger::transitions(); it must not outlive the ledger or the
// folder's policy.
class Transitions {
 public:
  Transitions(Env& env, Index& index, FolderId folder, const Policy& policy)
      : env_(env), index_(index), folder_(folder), policy_(policy) {}

  // ---- These record what a read or a failed attempt to write a version has found. They post no
  // internal event, because the caller is still working on the path.

  // Records that nothing is at the path, without publishing a deletion.
  PathEntry vacate(const std::string& path);
  // Records `found` as a placeholder, without publishing it.
  PathEntry show_placeholder(const std::string& path, const DiskState& found);
  // Records that `version` was applied just before a crash, which kept it from being recorded then.
  PathEntry show_version(const std::string& path, const DiskState& found, const Record& version);
  // Updates the recorded timestamps or attributes. The disk still has the same version or
  // placeholder.
  PathEntry refresh(const std::string& path, const DiskState& found);
  // Ends the hold of a held path.
  PathEntry clear_hold(const std::string& path);

  // ---- These post PathChanged if other parts of the core may have to react.

  // An *apply* (a job that brings a version to the disk) has made the disk show `version`, which
  // may be a tombstone.
  void record_applied(const Record& version, const DiskState& result);
  // Records that the node has renamed `from` to `to`. `shown` describes what is at `to` now.
  void record_moved(const std::string& from, const std::string& to, OnDisk shown);
  // Records a placeholder for a directory that an apply has created as the missing parent of its
  // path.
  void record_implicit_directory(const std::string& path, const DiskState& made);
  // Records that the disk already has the data of the pending live version, so that at most its
  // attributes remain to be applied.
  void adopt_live(const std::string& path, const DiskState& found);
  // A placeholder has gone from the disk.
  void drop_placeholder(const std::string& path);
  // These two turn a current version into a placeholder, so that it is applied again: because the
  // file's bytes now hash to `found`, or because its owner has to be set again.
  void mark_damaged(const std::string& path, const Hash128& found);
  void mark_ownerless(const std::string& path);

  // Holds a path whose live version is not on the disk yet, as Held::unapplied or Held::kept.
  void hold(const std::string& path, Held why);
  // Asks the policy for the path's hold. Returns true if the path must be left alone.
  bool update_hold(const std::string& path);
  // Ends the path's hold if it is `held`.
  void release(const std::string& path, Held held);
  // Records a local change in a receive-only folder. If the change is published later, it is dated
  // after `seen`, the timestamp of a version that its writer may have seen.
  void hold_unpublished(const std::string& path, const DiskState& found, Hlc seen);
  // Discards a change that hold_unpublished() has recorded, so that the live version replaces it.
  void revert(const std::string& path);

 private:
  PathEntry get(const std::string& path) const;
  PathEntry store(const std::string& path, PathEntry entry);
  void store_and_post(const std::string& path, PathEntry entry);
  void demote_to_placeholder(const std::string& path, PathEntry entry);

  Env& env_;
  Index& index_;
  const FolderId folder_;
  const Policy& policy_;
};

// The invariant of every entry in the index: if it records a version on the disk, then that is not
// a deletion, the path has a live version, and it is not held as an unpublished change.
bool is_consistent(const PathEntry& entry);

}  // namespace syncline::core
