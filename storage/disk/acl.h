#pragma once
#include "protocol/metadata.h"

// POSIX ACLs as Linux stores them in extended attributes. Names are decimal numbers here.
namespace syncline {

inline constexpr const char* kAclXattr = "system.posix_acl_access";
inline constexpr const char* kDefaultAclXattr = "system.posix_acl_default";

Acl decode_posix_acl(BytesView value);
Bytes encode_posix_acl(Acl acl);

// Convert between a whole access ACL and Metadata::acl, which leaves three entries to the mode.
Acl without_mode_entries(Acl acl);
Acl with_mode_entries(Acl acl, std::uint32_t mode);

}  // namespace syncline
