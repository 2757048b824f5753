#pragma once
#include <span>

#include "node/membership/keyring.h"
#include "node/membership/trust.h"
#include "protocol/member.h"

// The decisions on both sides of a join link. See MEMBERSHIP.md, "Joining" and "Discovery".
namespace syncline {

struct ClusterSecrets {
  ClusterId cluster;
  Key32 hash_key;                   // for HashKey
  Key32 psk;                        // the pre-shared key of the links between members
  std::vector<JoinFolder> folders;  // 1 to limits::folders; no id is 0
};

// Returns why a new member cannot have this name, or "".
std::string name_objection(const std::string& name, std::span<const Member> members);

// What the node that decides knows.
struct AdmitContext {
  const ClusterSecrets& cluster;
  std::span<const Member> members;  // current and former members, this node first
  const Keyring& keys;
  WallTime now;
  const Trust* trust = nullptr;  // null: there is no checkpoint
  // Set while the node is not fully synced, because it may then have received a permanent key but
  // not yet its revocation. The only permanent key that admits nodes meanwhile is this one, its
  // own.
  std::optional<NodeId> only_key{};
  bool is_starting = false;  // it may be about to hear what happened while it was down
};

// Returns a token for a new permanent key with the random `seed`. Fails with Error::full, or with
// Error::refused on a former member.
Result<Token> issue_key(const Key32& seed, const AdmitContext& context);
// Likewise for an invitation. It names this node's addresses, and one each of a few of `others`.
Result<Token> issue_invitation(const Key32& seed, std::uint64_t ttl_ms,
                               std::span<const Member> others, const AdmitContext& context);

// Returns why the key with this id admits nobody, or "".
std::string key_objection(const TokenId& id, const AdmitContext& context);

struct Admission {
  JoinReply reply;                 // to be sent, whether it admits or refuses
  std::optional<Member> admitted;  // a new member; store it before the reply is sent
  NodeId requester{};              // set if the caller is a running node, new or known
  bool reads_proof = false;        // the caller is to get a Proof before the reply
};
// Answers a JoinRequest. `link_key`, `token_id` and `address` come from
// TransportHandler::join_opened. The host of `address` replaces wildcard hosts in the request. A
// current member is welcome whatever has become of its key, and changes nothing.
Admission admit(BytesView request, const Key32& link_key, const TokenId& token_id,
                const std::string& address, const AdmitContext& context);

// Returns `self` with the admission that the holder of `token` gives itself.
Member with_admission(Member self, const Token& token);
// The side of `join`. Returns the members that it can trust, with itself, or why it is not in.
Result<std::vector<Member>> accept_admission(const JoinReply& reply, const Token& token,
                                             const Member& self);

// What a running node needs to ask at an address who is there.
struct JoinAttempt {
  TokenId id{};
  Key32 secret;
  Bytes request;
};
// Requests to join with the permanent key `held`. Without one, it uses the key that admitted this
// node, which only members know. Returns nullopt if that key has not arrived yet.
std::optional<JoinAttempt> make_join_attempt(const std::optional<Token>& held,
                                             const AdmitContext& context);
// True if the attempt's key is not known to be revoked. Otherwise the answer may come from a thief
// of the key, so the Proof that comes with it must not be read.
bool trusts_answerer(const JoinAttempt& attempt, const AdmitContext& context);
// Returns the member that has answered, which may be this node. A stranger is believed only while
// the key of the join request is open: former members can answer join requests with the keys that
// they knew.
Result<Member> accept_join_reply(const JoinReply& reply, const JoinAttempt& attempt,
                                 const AdmitContext& context);

}  // namespace syncline
