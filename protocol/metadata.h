#pragma once
#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "protocol/record.h"

// The owner, ACLs and extended attributes of a version (PROTOCOL.md, "Metadata"). Thread-safe.
namespace syncline {

// One line of a POSIX ACL.
struct AclEntry {
  enum class Tag : std::uint8_t { owner, user, owning_group, group, mask, other };
  Tag tag = Tag::owner;
  std::string name{};       // only for Tag::user and Tag::group
  std::uint8_t rights = 0;  // read 4, write 2, execute 1
  bool is_named() const { return tag == Tag::user || tag == Tag::group; }
  auto operator<=>(const AclEntry&) const = default;
};
using Acl = std::vector<AclEntry>;            // sorted; empty for none
using Xattrs = std::map<std::string, Bytes>;  // by full name

// True for the names in the namespace "user.". Other namespaces can grant privileges.
bool is_synced_xattr(std::string_view name);

// A user or group is a name or a decimal number.
struct Metadata {
  std::string user{}, group{};  // empty: no writer has said
  bool mode_assumed = false;    // the writer's disk has no modes, so Content::mode is a default
  Acl acl{};                    // without owner, mask and other, which Content::mode holds
  Acl default_acl{};            // of a directory
  Xattrs xattrs{};
  bool operator==(const Metadata&) const = default;
};

// Returns "" for Metadata{}.
Bytes encode_metadata(const Metadata& metadata);
// Decodes Content::metadata. Malformed metadata counts as none.
Metadata metadata_of(const Content& content);
// Sets Content::metadata. Beyond limits::metadata_bytes it leaves out the extended attributes, then
// the ACLs as in mode_without_acl(), and returns false.
bool set_metadata(Content& content, Metadata metadata);

// Returns the widest mode that gives nobody more rights than `mode` together with `acl`.
std::uint32_t mode_without_acl(std::uint32_t mode, const Acl& acl);

}  // namespace syncline
