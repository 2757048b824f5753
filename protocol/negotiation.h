#pragma once
#include <cstdint>
#include <string>
#include <string_view>

// Protocol versions, and which nodes can work together. See PROTOCOL.md, "Growing the protocol".
namespace syncline {

// The range that this release speaks. It must include the newest version of the release before,
// so that servers can be upgraded one after the other.
inline constexpr std::uint32_t kOldestProtocolVersion = 7;
inline constexpr std::uint32_t kProtocolVersion = 7;

// Returns "" if this release has a version in common with a peer that speaks `oldest` to `newest`,
// both included. Otherwise returns one line that tells an administrator what to upgrade, in which
// the two servers are called `peer` and `self`. Thread-safe.
std::string version_mismatch(std::uint32_t oldest, std::uint32_t newest, std::string_view peer,
                             std::string_view self);

}  // namespace syncline
