#pragma once
#include <optional>
#include <vector>

#include "protocol/control/control.h"
#include "protocol/token.h"

namespace syncline {

// The valid tokens that this node has issued. A value: change a copy, make that durable, and only
// then act on the change. So a used token stays used after a crash.
struct Invites {
  struct Invite {
    TokenId id{};
    Key32 secret;
    std::uint32_t uses = 0;  // remaining
    WallTime expires;
  };
  std::vector<Invite> list;  // at most limits::invites

  // Issues `token`, whose id and secret must be random, and sets its expiry. Fails with
  // Error::invalid outside the bounds of InviteRequest, and with Error::full.
  Result<InviteReply> issue(Token token, const InviteRequest& request, WallTime now);
  // Returns the secret for the handshake, or nullopt if the token is unknown, used up or expired.
  std::optional<Key32> secret(const TokenId& id, WallTime now) const;
  // Counts one use. Fails with Error::refused if the token is unknown, used up or expired.
  Status consume(const TokenId& id, WallTime now);
};

}  // namespace syncline
