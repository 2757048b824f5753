#pragma once
#include "node/daemon/member_driver.h"

namespace syncline {

// The inviter's I/O in `cluster invite` and `cluster join`. Owns the open invitations.
class Admissions {
 public:
  using TokenId = std::array<std::uint8_t, 8>;
  struct Newcomer {  // as authenticated by the handshake
    Key32 key;
    TokenId token_id;
    std::string address;
  };
  Admissions(const Home& home, ReplicaDriver& driver, MemberDriver& members)
      : home_(home), driver_(driver), members_(members) {}

  Status load();  // reads HOME/invites; call first
  Result<ControlReply> invite(const InviteRequest& request);
  // Returns nullopt if the token is unknown, expired or used.
  std::optional<Key32> token_secret(const TokenId& token_id);
  // Admits or refuses the newcomer, or answers its dry run. Returns the encoded reply; send it
  // after the next commit.
  Bytes answer(const Newcomer& newcomer, BytesView message);

 private:
  Status keep(Invites changed);

  const Home& home_;
  ReplicaDriver& driver_;
  MemberDriver& members_;
  Invites invites_;
};

}  // namespace syncline
