#pragma once
#include <map>

#include "storage/disk/accounts.h"
#include "storage/disk/disk_traits.h"
#include "storage/index/index.h"

// Finds the entries of a folder that lack the owner, the group or an ACL entry of their version.
// Reads the index and the user database, not the folder. For workers: a call may take seconds.
namespace syncline {

// A user or a group that a version names, and what its entry has on this disk.
struct Ownership {
  enum class Role : std::uint8_t { owner, group, acl_user, acl_group };
  std::string name;
  std::uint32_t id = 0;  // the entry's uid for Role::owner, otherwise its gid
  Role role = Role::owner;
  // The rest is not for Role::owner. The number alone proves nothing there, because a file may have
  // got the right group from its directory while the name was unknown.
  bool is_narrowed = false;  // the group has fewer rights here than in the version
  std::uint64_t acls = 0;    // as in LocalAttributes

  bool is_group() const { return role == Role::group || role == Role::acl_group; }
  auto operator<=>(const Ownership&) const = default;
};
// Returns nothing unless the disk shows a version that names a user. The owner comes first.
std::vector<Ownership> ownerships_of(const PathEntry& entry);
// Returns whether the site may be unable to use the entry while that name is unknown. `ownership`
// is one of the entry's.
bool may_shut_out(const Ownership& ownership, const PathEntry& entry);

// What can be done about entries on which a name could not be set.
struct Remedy {
  enum class Kind : std::uint8_t { needs_root, needs_account, possible } kind = Kind::possible;
  std::uint32_t uid = 0;  // of the owner, unless it is missing
  std::vector<std::uint32_t> groups{};
  bool operator==(const Remedy&) const = default;
};
using Remedies = std::map<Ownership, Remedy>;

// Returns nullopt if the owner is right, or if these traits leave that role alone. For the other
// roles, only the survey tells whether an entry is right. Fails with
// Error::io if the user database cannot answer now.
Result<std::optional<Remedy>> find_remedy(const Ownership& ownership, const DiskTraits& traits);

struct OwnerSurvey {
  static constexpr std::size_t kMaxFixable = 1000;

  std::vector<std::string> fixable;  // the survey ends early at kMaxFixable
  Remedies in_use;                   // those that have entries
  struct Entries {
    std::uint64_t count = 0;
    std::string first_path;
    Ownership first_ownership;
  };
  Entries closed;    // directories in which their owner cannot create files
  Entries withheld;  // entries that lack the rights of an unknown group, or of a name in their ACL
};
// Looks at the entries behind the path `after` ("": all).
OwnerSurvey survey_owners(const IndexReader& index, FolderId folder, const Remedies& remedies,
                          const DiskTraits& traits, std::string after);

}  // namespace syncline
