#include "node/membership/invites.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/limits.h"

namespace syncline {

Result<InviteReply> Invites::issue(Token token, const InviteRequest& request, WallTime now) {
  if (request.uses == 0 || request.uses > limits::invite_uses || request.ttl_ms == 0 ||
      request.ttl_ms > limits::invite_ttl_ms)
    return fail(Error::Code::invalid, "--uses or --ttl is out of range");
  std::erase_if(list, [&](const Invite& i) { return i.expires <= now; });
  if (list.size() >= limits::invites)
    return fail(Error::Code::full,
                fmt::format("{} tokens are outstanding: wait until some expire", list.size()));
  token.expires.ms = now.ms + request.ttl_ms;
  list.push_back({token.id, token.secret, request.uses, token.expires});
  return InviteReply{token_text(token), token.expires, request.uses};
}

// Token ids are no secret: a plain comparison will do.
std::optional<Key32> Invites::secret(const TokenId& id, WallTime now) const {
  const auto at = std::ranges::find(list, id, &Invite::id);
  if (at == list.end() || at->expires <= now) return std::nullopt;
  return at->secret;
}

Status Invites::consume(const TokenId& id, WallTime now) {
  const auto at = std::ranges::find(list, id, &Invite::id);
  if (at == list.end())
    return fail(Error::Code::refused,
                "the token is unknown or used up; get a new one with: syncline cluster invite");
  if (at->expires <= now) return fail(Error::Code::refused, "the token has expired");
  --at->uses;
  std::erase_if(list, [&](const Invite& i) { return i.uses == 0 || i.expires <= now; });
  return {};
}

}  // namespace syncline
