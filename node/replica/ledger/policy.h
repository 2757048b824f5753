#pragma once
#include <memory>

#include "node/replica/base/entries.h"
#include "node/replica/ledger/member_ids.h"
#include "protocol/cache_rules.h"
#include "protocol/path_reason.h"

namespace syncline::core {

// Decides which paths of a folder are *held*, that is, deliberately not synced (see Held). The
// reasons are ignore rules, a send-only or receive-only mode, and mass-change alarms (a server has
// deleted or rewritten many files, and no administrator has approved that yet). The class only
// answers questions, and changes nothing in the index.
class Policy {
 public:
  Policy(const Index& index, const MemberIds& members, FolderId folder, FolderMode mode)
      : index_(index), members_(members), folder_(folder), mode_(mode) {}

  std::shared_ptr<const IgnoreRules> rules;  // null until they have been read
  bool awaits_scan = false;                  // the rules have changed, and no scan has used them
  DiskTraits traits;                         // which names and attributes the disk can store
  // Servers with a mass-change alarm, whose changes may not replace or delete anything on this
  // disk.
  std::set<NodeId> held_writers;
  CacheRules caches;  // their changes are not held, because a held flush serves stale files
  // Servers with a mass-change alarm, whose changes may not use the disk's minimum free space.
  std::set<NodeId> space_limited_writers;

  bool receive_only() const;
  bool send_only() const;
  bool has_rules() const { return rules && !rules->empty(); }

  bool ignores(const std::string& path, Kind kind) const;
  // True if the rules match the path's *live* (winning) version or what is on disk.
  bool ignores(const std::string& path, const PathEntry& entry) const;
  bool ignores(const Observation& seen, const PathEntry& entry) const;
  // For a path that a client asks about, and that may not exist yet. It counts as a file, unless
  // the index has a directory there that the rules include, as `+ */` does.
  bool ignores_requested(const std::string& path, const PathEntry& entry) const;

  // For the entry of the ignore file: true if the cluster has rules whose file this send-only
  // folder neither has nor will get. See ClusterRules.
  bool lacks_cluster_rules(const PathEntry& entry) const;

  // Returns the hold that the entry should have.
  Held hold_for(const std::string& path, const PathEntry& entry) const;
  // Returns the reason that `syncline explain` shows for a held entry.
  PathReason reason_of_hold(const PathEntry& entry) const;
  // True if the live version brings new data from a server in `space_limited_writers`. Such a
  // version is held if it would take the disk below its minimum free space.
  bool may_wait_for_space(const PathEntry& entry) const;
  // True if `directory` must exist because a path below it exists according to its live version.
  // Ignored paths do not count, because the index lists them as existing even after an application
  // has removed them.
  bool has_synced_child(const std::string& directory) const {
    return search_synced_child(directory, "", SIZE_MAX).is_found;
  }
  // The same in slices: reads about `max_entries` of the entries that follow `after`.
  struct ChildSearch {
    bool is_found = false;
    std::string resume_after{};  // empty if the search has ended
  };
  ChildSearch search_synced_child(const std::string& directory, std::string after,
                                  std::size_t max_entries) const;
  // True if `directory` may be non-empty, but only because of held or ignored entries, which the
  // node never removes.
  bool has_only_held(const std::string& directory) const;
  // True if the entry is a directory that was deleted elsewhere but kept here (Held::kept), and
  // has_only_held() is still true of it.
  bool is_still_kept(const std::string& path, const PathEntry& entry) const;

  // True if the entry is an access rule whose deletion must wait until its directory leaves the
  // disk, because ignored, open and new files in that directory need the rule. `entry` must not
  // point into the index.
  bool keeps_rule(const std::string& path, const PathEntry& entry) const;

 private:
  Held hold_by_settings(const std::string& path, const PathEntry& entry) const;
  bool is_by_held_writer(const PathEntry& entry) const;
  bool is_below_held_file(const std::string& path, Held held) const;

  const Index& index_;
  const MemberIds& members_;
  FolderId folder_;
  FolderMode mode_;
};

// Ends the hold on a local change in a receive-only folder if the change has left the data and mode
// alone, and the live version has other data. `original` is the synced content to which the local
// change was made. So a local chown does not block a peer's edit or deletion. Returns true if the
// hold has ended.
bool release_if_outdated(PathEntry& entry, const Content& original);

// For a local change in a receive-only folder: ends the hold if the disk equals the live version
// again, apart from the mtime. Returns true if the hold has ended.
bool release_if_equal(PathEntry& entry);

}  // namespace syncline::core
