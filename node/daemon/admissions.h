#pragma once
#include "node/daemon/members.h"
#include "node/home/invites.h"
#include "node/home/join.h"

namespace syncline {

// The inviter's side of `cluster invite` and `cluster join`. Owns the open invitations.
class Admissions {
 public:
  using TokenId = std::array<std::uint8_t, 8>;
  struct Newcomer {  // as authenticated by the handshake
    Key32 key;
    TokenId token_id;
    std::string address;
  };
  Admissions(const Home& home, ReplicaDriver& driver, const Members& members)
      : home_(home), driver_(driver), members_(members) {}

  Status load();  // reads HOME/invites; call first
  Result<ControlReply> invite(const InviteRequest& request);
  // Returns nullopt if the token is unknown, expired or used.
  std::optional<Key32> token_secret(const TokenId& token_id);
  // Admits or refuses the newcomer, or answers its dry run. Returns the encoded reply; send it
  // after the next commit.
  Bytes answer(const Newcomer& newcomer, BytesView message);

 private:
  const Home& home_;
  ReplicaDriver& driver_;
  const Members& members_;
  std::optional<Invites> invites_;
};

}  // namespace syncline
