#include "storage/disk/acl.h"

#include <algorithm>
#include <bit>
#include <charconv>

#include "protocol/codec.h"

namespace syncline {

// The value is a u32 version, then for each entry a u16 with one bit for its tag, u16 rights and a
// u32 id. AclEntry::Tag is the number of that bit.
constexpr std::uint32_t kPosixAclVersion = 2;
constexpr std::size_t kPosixAclEntryBytes = 8;

static std::uint32_t id_in(const AclEntry& entry) {
  std::uint32_t id = UINT32_MAX;
  std::from_chars(entry.name.data(), entry.name.data() + entry.name.size(), id);
  return id;
}

Acl decode_posix_acl(BytesView value) {
  Acl acl;
  Reader r(value);
  if (r.u32() != kPosixAclVersion) return acl;
  while (r.left() >= kPosixAclEntryBytes) {
    const std::uint32_t head = r.u32(), id = r.u32();
    AclEntry& entry = acl.emplace_back();
    entry.tag = static_cast<AclEntry::Tag>(std::countr_zero(head));
    entry.rights = static_cast<std::uint8_t>(head >> 16 & 7);
    if (entry.is_named()) entry.name = std::to_string(id);
  }
  std::ranges::sort(acl);
  return acl;
}

Bytes encode_posix_acl(Acl acl) {
  std::ranges::sort(acl, {}, [](const AclEntry& e) { return std::pair(e.tag, id_in(e)); });
  Writer w;
  w.u32(kPosixAclVersion);
  for (const AclEntry& entry : acl) {
    w.u32(1u << static_cast<unsigned>(entry.tag) | std::uint32_t{entry.rights} << 16);
    w.u32(id_in(entry));
  }
  return w.take();
}

Acl without_mode_entries(Acl acl) {
  std::erase_if(
      acl, [](const AclEntry& e) { return !e.is_named() && e.tag != AclEntry::Tag::owning_group; });
  return acl;
}

Acl with_mode_entries(Acl acl, std::uint32_t mode) {
  using Tag = AclEntry::Tag;
  for (const auto& [tag, shift] : {std::pair(Tag::owner, 6), {Tag::mask, 3}, {Tag::other, 0}})
    acl.push_back({tag, "", static_cast<std::uint8_t>(mode >> shift & 7)});
  return acl;
}

}  // namespace syncline
