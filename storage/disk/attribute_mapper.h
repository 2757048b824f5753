#pragma once
#include "storage/disk/account_cache.h"
#include "storage/disk/accounts.h"
#include "storage/disk/attributes.h"

namespace syncline {

struct FileOwner {
  std::uint32_t uid = 0, gid = 0;
};

// How this disk is to show the attributes of one version.
struct AttributePlan {
  std::optional<FileOwner> owner{};  // nullopt: stays as it is
  std::uint32_t mode = 0;
  Metadata extended{};  // ACLs with this machine's numbers, and extended attributes
  // The entry keeps those that it has. They may exist only here, too large to be published.
  bool keeps_acls = false, keeps_xattrs = false;
};

// A group without members: the -1 of 16-bit systems, which no distribution assigns.
inline constexpr std::uint32_t kPlaceholderGroup = 65535;

// A directory whose owner or group cannot be set here may end up private to root, and the node
// would then refuse to enter its own work (see FileSystem). This gives such a directory
// kPlaceholderGroup and the right to enter it, which admits no user. A version that is itself
// private stays so.
void keep_enterable(AttributePlan& plan, const Content& content);

// Translates between the attributes of a version and those on one disk. What the disk cannot show
// is left out in a way that opens no private file to more users. Thread-safe once `traits` is set.
// Calls may wait for a directory service, and pass on the errors of File and accounts.h.
class AttributeMapper {
 public:
  DiskTraits traits;

  // Describes the entry that has `stat`, without hash and target. Reads ACLs and extended
  // attributes from `file` unless it is null. Sets `problem` if they are too large to be synced.
  Result<DiskState> read(const FileStat& stat, File* file, std::string& problem);

  // `fallback` stands in for an owner that is unknown here, or not synced. Its group gets no rights
  // to a private file of an unknown group, unless an administrator has `chosen` it.
  Result<AttributePlan> plan(const Content& content, const std::optional<FileOwner>& fallback,
                             bool chosen = false);

  // Returns whether an entry with `local` has the group, the mode and the ACLs that plan() would
  // give it now. It has not, if a name has become known or unknown since the entry was written.
  Result<bool> is_as_planned(const Content& content, const LocalAttributes& local);

  struct Written {
    LocalAttributes local;  // once the caller has set local.mode
    bool changed = false;   // the ctime in `stat` is out of date
  };
  // Gives the open file or directory the owner, ACLs and extended attributes of `plan`. The caller
  // sets the mode afterwards, if stat.mode differs by then. `visible`: the entry is in the tree.
  Result<Written> write(File& file, FileStat& stat, const AttributePlan& plan, bool visible) const;

 private:
  Metadata synced_of(const Xattrs& all) const;
  // A lookup that fails sets `lookups`, which makes the result void.
  std::string name_of(std::uint32_t id, bool is_group, Status& lookups);
  std::optional<std::uint32_t> id_of(const std::string& name, bool is_group, Status& lookups);
  Acl with_names(Acl acl, Status& lookups);
  Acl with_numbers(const Acl& acl, Status& lookups);

  AccountCache<std::uint32_t, find_account_name> names_;
  AccountCache<std::string, find_account_id> ids_;
};

}  // namespace syncline
