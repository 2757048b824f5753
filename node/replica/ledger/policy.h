#pragma once
#include <memory>

#include "node/replica/base/entries.h"
#include "node/replica/ledger/member_ids.h"
#include "protocol/path_reason.h"

namespace syncline::core {

// A folder's mode and ignore rules, and which paths they hold back (see Held). Changes no entry in
// the index.
class Policy {
 public:
  Policy(const Index& index, const MemberIds& members, FolderId folder, FolderMode mode)
      : index_(index), members_(members), folder_(folder), mode_(mode) {}

  std::shared_ptr<const IgnoreRules> rules;  // null until they have been read
  bool awaits_scan = false;                  // the rules have changed, and no scan has used them
  DiskTraits traits;
  std::set<NodeId> held_writers;  // whose changes may replace nothing on this disk
  std::set<NodeId> crowding;      // whose changes get no space below the minimum free space

  bool receive_only() const;
  bool send_only() const;
  bool has_rules() const { return rules && !rules->empty(); }

  bool ignores(const std::string& path, Kind kind) const;
  // True if the rules match the live version or what is on disk.
  bool ignores(const std::string& path, const PathEntry& entry) const;
  bool ignores(const Observation& seen, const PathEntry& entry) const;

  // Returns the hold that the entry should have.
  Held hold_for(const std::string& path, const PathEntry& entry) const;
  // The entry must be held.
  PathReason reason_of_hold(const PathEntry& entry) const;
  // True if the live version needs space, and is held if the disk has none above its minimum free
  // space.
  bool may_wait_for_space(const PathEntry& entry) const;
  // True if a live path below `directory` needs it. An ignored path does not: its record stays live
  // when the application removes it.
  bool has_synced_child(const std::string& directory) const;
  // True if `directory` may have entries, but none that the node would remove.
  bool has_only_held(const std::string& directory) const;
  // True if the entry is Held::kept, and the reason still exists.
  bool is_still_kept(const std::string& path, const PathEntry& entry) const;

 private:
  bool is_by_held_writer(const PathEntry& entry) const;
  bool is_below_held_file(const std::string& path, Held held) const;

  const Index& index_;
  const MemberIds& members_;
  FolderId folder_;
  FolderMode mode_;
};

// Ends the hold of an unpublished change that has left the data of `original` as it was, if the
// live version has other data. So a chown holds back no edit or deletion. Returns whether it did.
bool release_if_outdated(PathEntry& entry, const Content& original);

// Ends the hold of an unpublished change that equals the live version but for its time. Returns
// whether it did.
bool release_if_equal(PathEntry& entry);

}  // namespace syncline::core
