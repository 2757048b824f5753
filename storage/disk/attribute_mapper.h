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
};

// Translates between the attributes of a version and those on one disk. What the disk cannot show
// is left out in a way that opens no private file to more users. Thread-safe once `traits` is set.
// Calls may wait for a directory service, and pass on the errors of File.
class AttributeMapper {
 public:
  DiskTraits traits;

  // Describes the entry that has `stat`, without hash and target. Reads ACLs and extended
  // attributes from `file` unless it is null. Sets `problem` if they are too large to be synced.
  Result<DiskState> read(const FileStat& stat, File* file, std::string& problem);

  // `fallback` stands in for an owner that is unknown here, or not synced. Its group gets no rights
  // to a private file of an unknown group, unless an administrator has `chosen` it.
  AttributePlan plan(const Content& content, const std::optional<FileOwner>& fallback,
                     bool chosen = false);

  struct Written {
    LocalAttributes local;  // once the caller has set local.mode
    bool changed = false;   // the ctime in `stat` is out of date
  };
  // Gives the open file or directory the owner, ACLs and extended attributes of `plan`. The caller
  // sets the mode afterwards, if stat.mode differs by then. `visible`: the entry is in the tree.
  Result<Written> write(File& file, FileStat& stat, const AttributePlan& plan, bool visible) const;

 private:
  Result<Metadata> read_extended(File& file) const;
  std::string name_of(std::uint32_t id, bool is_group);
  std::optional<std::uint32_t> id_of(const std::string& name, bool is_group);
  Acl with_names(Acl acl);
  Acl with_numbers(const Acl& acl);

  AccountCache<std::uint32_t, user_name> user_names_;
  AccountCache<std::uint32_t, group_name> group_names_;
  AccountCache<std::string, user_id> user_ids_;
  AccountCache<std::string, group_id> group_ids_;
};

}  // namespace syncline
