#include "protocol/negotiation.h"

#include <fmt/format.h>

#include <algorithm>

namespace syncline {

std::string version_mismatch(std::uint32_t oldest, std::uint32_t newest, std::string_view peer,
                             std::string_view self) {
  if (std::max(oldest, kOldestProtocolVersion) <= std::min(newest, kProtocolVersion)) return {};
  if (newest < kOldestProtocolVersion)
    return fmt::format(
        "{0} speaks protocol version {1}, which is too old for {2}: upgrade Syncline on {0}, one "
        "release at a time",
        peer, newest, self);
  return fmt::format(
      "{0} speaks protocol version {1}, which is too new for {2}: upgrade Syncline on {2}, one "
      "release at a time",
      peer, newest, self);
}

}  // namespace syncline
