#pragma once
#include "node/replica/ledger/policy.h"

namespace syncline::core {

// Changes what the index says about one folder's disk. Besides Ledger::write() and accept(), which
// bring new versions, these are the only changes of a PathEntry. ARCHITECTURE.md draws the states.
//
// Each transition asserts the state that it starts from, and returns the new entry. None can fail.
// Get one from Ledger::transitions(); it must not outlive the ledger or the folder's policy.
class Transitions {
 public:
  Transitions(Env& env, Index& index, FolderId folder, const Policy& policy)
      : env_(env), index_(index), folder_(folder), policy_(policy) {}

  // ---- What a read or a failed apply has found. These post no internal event: the caller is at
  // work there.

  // Nothing is at the path, and that is nobody's deletion.
  PathEntry vacate(const std::string& path);
  // Something is at the path that is nobody's version.
  PathEntry show_placeholder(const std::string& path, const DiskState& found);
  // An apply of `version` was done, but a crash kept it from being recorded.
  PathEntry show_version(const std::string& path, const DiskState& found, const Record& version);
  // The entry is still the same version or placeholder, with other timestamps or half-set
  // attributes.
  PathEntry refresh(const std::string& path, const DiskState& found);
  // The hold's reason is gone.
  PathEntry clear_hold(const std::string& path);

  // ---- These post PathChanged where somebody may have to act.

  // An apply has made the disk show `version`, which may be a tombstone.
  void record_applied(const Record& version, const DiskState& result);
  // What was at `from` is now `shown` at the vacant `to`.
  void record_moved(const std::string& from, const std::string& to, OnDisk shown);
  // An apply has made the directory to hold something below it.
  void record_implicit_directory(const std::string& path);
  // The first scan has found the data of the pending live version.
  void adopt_live(const std::string& path, const DiskState& found);
  // A placeholder has gone from the disk.
  void drop_placeholder(const std::string& path);
  // These two turn a current version into a placeholder, so that it is applied again.
  void mark_damaged(const std::string& path, const Hash128& found);
  void mark_ownerless(const std::string& path);

  // Holds a pending path as Held::unapplied or Held::kept.
  void hold(const std::string& path, Held why);
  // Asks the policy for the path's hold. Returns true if the path must be left alone.
  bool update_hold(const std::string& path);
  // Ends the path's hold if it is `held`.
  void release(const std::string& path, Held held);
  // Records a local change in a receive-only folder. The writer may have seen versions up to
  // `seen`.
  void hold_unpublished(const std::string& path, const DiskState& found, Hlc seen);
  // Gives such a change up: the live version is applied over it.
  void revert(const std::string& path);

 private:
  PathEntry get(const std::string& path) const;
  PathEntry store(const std::string& path, PathEntry entry);
  void store_and_post(const std::string& path, PathEntry entry);
  void take_for_placeholder(const std::string& path, PathEntry entry);

  Env& env_;
  Index& index_;
  const FolderId folder_;
  const Policy& policy_;
};

// What holds for every entry in the index.
bool is_consistent(const PathEntry& entry);

}  // namespace syncline::core
