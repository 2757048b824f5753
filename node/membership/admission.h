#pragma once
#include <span>

#include "node/membership/invites.h"
#include "protocol/member.h"

// The decisions of `cluster join`, on both sides. See MEMBERSHIP.md, "Joining".
namespace syncline {

struct ClusterSecrets {
  ClusterId cluster;
  Key32 hash_key;                   // for HashKey
  Key32 psk;                        // the pre-shared key of the links between members
  std::vector<JoinFolder> folders;  // 1 to limits::folders; no id is 0
};

// Returns why a new member cannot have this name, or "".
std::string name_objection(const std::string& name, std::span<const Member> members);

struct AdmitContext {
  const ClusterSecrets& cluster;
  const SigningKey& key;            // the inviter's
  std::span<const Member> members;  // current and former members, this node first
  Invites& invites;
  WallTime now;
};
struct Admission {
  JoinReply reply;                 // to be sent, whether it admits or refuses
  std::optional<Member> admitted;  // store the invitations and then this, before the reply is sent
};
// Admits or refuses a JoinRequest. `link_key`, `token_id` and `address` come from
// TransportHandler::join_opened. The host of `address` replaces wildcard hosts in the request.
// Counts one use of the token only if the node is admitted.
Admission admit(BytesView request, const Key32& link_key, const TokenId& token_id,
                const std::string& address, const AdmitContext& context);

// The newcomer's side. Returns the members that it can trust, with itself, or why it is not in.
Result<std::vector<Member>> accept_admission(const JoinReply& reply, const Token& token,
                                             const Member& self);

}  // namespace syncline
