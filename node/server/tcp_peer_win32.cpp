#include "node/server/tcp_peer.h"

namespace syncline {

// Every client counts as a stranger, and gets only the files that all users may read.
std::optional<std::uint32_t> tcp_client_user(const TcpEndpoint&, const TcpEndpoint&) {
  return std::nullopt;
}

}  // namespace syncline
