#pragma once
#include "node/home/home.h"

namespace syncline {

// What one member knows when it answers a join link. Its clock stands still.
struct Inviter {
  ClusterSecrets cluster;
  std::vector<Member> members;
  Keyring keys{{}, {}};
  WallTime now{1000};

  AdmitContext context() const { return {cluster, members, keys, now}; }
  Token add(const Token& token, std::uint32_t uses = 0) {
    ClusterKey key = key_of(token);
    key.uses = uses;
    keys.update({{key_path(key.admitter), encode_key(key)}}, {});
    return token;
  }
  Token issue() { return add(issue_key(make_identity().link.secret, context()).value()); }
  // The invitation is valid for an hour.
  Token invite(std::uint32_t uses = 1) {
    return add(issue_invitation(make_identity().link.secret, 3'600'000, {}, context()).value(),
               uses);
  }
  void revoke(const Token& token) {
    const NodeId admitter = key_of(token).admitter;
    keys.update({}, {{revocation_path(admitter), encode_revocation(admitter)}});
  }
  // Stores the member that it admits.
  Admission answer(BytesView request, const Key32& link_key, const TokenId& id,
                   const std::string& address = "198.51.100.9:1") {
    const Admission admission = admit(request, link_key, id, address, context());
    if (admission.admitted) members.push_back(*admission.admitted);
    return admission;
  }
};

}  // namespace syncline
