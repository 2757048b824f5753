#include "protocol/metadata.h"

#include "protocol/codec.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

// With kGroupAsUser, the usual www-data:www-data fits into a string without an allocation.
enum MetadataFlag : unsigned {
  kHasUser = 1,
  kHasGroup = 2,
  kGroupAsUser = 4,
  kModeAssumed = 8,
  kHasAcls = 16,
  kHasXattrs = 32,
};

void write_acl(Writer& w, const Acl& acl) {
  w.varint(acl.size());
  for (const AclEntry& entry : acl) {
    w.u8(static_cast<std::uint8_t>(entry.tag)), w.u8(entry.rights);
    if (entry.is_named()) w.bytes(entry.name);
  }
}

std::string read_c_name(Reader& r) {
  const BytesView name = r.bytes(limits::name_bytes);
  if (name.empty() || name.find('\0') != name.npos) r.fail();
  return std::string(name);
}

Acl read_acl(Reader& r) {
  Acl acl;
  for (std::size_t n = r.count(limits::metadata_bytes); n > 0 && r.ok(); --n) {
    AclEntry& entry = acl.emplace_back();
    entry.tag = static_cast<AclEntry::Tag>(r.count(static_cast<std::size_t>(AclEntry::Tag::other)));
    entry.rights = static_cast<std::uint8_t>(r.count(7));
    if (entry.is_named()) entry.name = read_c_name(r);
  }
  return acl;
}

Xattrs read_xattrs(Reader& r) {
  Xattrs xattrs;
  for (std::size_t n = r.count(limits::metadata_bytes); n > 0 && r.ok(); --n) {
    std::string name = read_c_name(r);
    const BytesView value = r.bytes(limits::metadata_bytes);
    if (is_synced_xattr(name)) xattrs[std::move(name)] = value;
  }
  return xattrs;
}

}  // namespace

bool is_synced_xattr(std::string_view name) { return name.starts_with("user."); }

Bytes encode_metadata(const Metadata& m) {
  unsigned flags = 0;
  if (!m.user.empty()) flags |= kHasUser;
  if (!m.group.empty()) flags |= m.group == m.user ? kGroupAsUser : kHasGroup;
  if (m.mode_assumed) flags |= kModeAssumed;
  if (!m.acl.empty() || !m.default_acl.empty()) flags |= kHasAcls;
  if (!m.xattrs.empty()) flags |= kHasXattrs;
  if (flags == 0) return {};
  Writer w;
  w.varint(flags);
  if (flags & kHasUser) w.bytes(m.user);
  if (flags & kHasGroup) w.bytes(m.group);
  if (flags & kHasAcls) write_acl(w, m.acl), write_acl(w, m.default_acl);
  if (flags & kHasXattrs) w.varint(m.xattrs.size());
  for (const auto& [name, value] : m.xattrs) w.bytes(name), w.bytes(value);
  return w.take();
}

Metadata metadata_of(const Content& content) {
  Metadata m;
  Reader r(content.metadata);
  const std::uint64_t flags = r.varint();
  if (flags & kHasUser) m.user = read_c_name(r);
  if (flags & kHasGroup) m.group = read_c_name(r);
  if (flags & kGroupAsUser) m.group = m.user;
  m.mode_assumed = (flags & kModeAssumed) != 0;
  if (flags & kHasAcls) m.acl = read_acl(r), m.default_acl = read_acl(r);
  if (flags & kHasXattrs) m.xattrs = read_xattrs(r);
  if (!r.ok()) m = {};
  return m;
}

bool set_metadata(Content& content, Metadata metadata) {
  content.metadata = encode_metadata(metadata);
  if (content.metadata.size() <= limits::metadata_bytes) return true;
  metadata.xattrs.clear();
  if (encode_metadata(metadata).size() > limits::metadata_bytes) {
    content.mode = mode_without_acl(content.mode, metadata.acl);
    metadata.acl.clear();
    metadata.default_acl.clear();
  }
  content.metadata = encode_metadata(metadata);
  return false;
}

// With an ACL the group bits are only a mask. A named entry may also take rights away.
std::uint32_t mode_without_acl(std::uint32_t mode, const Acl& acl) {
  const std::uint32_t mask = mode >> 3 & 7;
  std::uint32_t group = mask, other = mode & 7;
  for (const AclEntry& entry : acl) {
    if (entry.tag != AclEntry::Tag::group) group &= entry.rights;
    if (entry.is_named()) other &= entry.rights & mask;
  }
  return (mode & ~077u) | group << 3 | other;
}

}  // namespace syncline
