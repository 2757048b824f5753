#pragma once
#include <chrono>
#include <functional>
#include <memory>
#include <span>
#include <string>

#include "node/home/home_setup.h"
#include "node/home/invites.h"
#include "node/link/transport.h"
#include "protocol/control/control.h"
#include "protocol/member.h"

namespace syncline {

// The newcomer's side of `cluster join`.

using TransportFactory =
    std::function<Result<std::unique_ptr<Transport>>(const Transport::Options&, TransportHandler&)>;

struct JoinTimes {
  std::chrono::milliseconds total{10'000};  // how long to wait for the reply
};

// Asks the token's inviter for admission, and creates the home and a missing folder. Blocks. Fails
// if the token is malformed, the inviter refuses, or nobody answers. No home is left behind then.
Result<Home> join_cluster(const std::string& token, const SetupOptions& options,
                          const TransportFactory& transport, const JoinTimes& times = {});

// Tells what join_cluster() would do with the folder's files, and fails where that would fail.
// Leaves nothing behind, and does not use up the token. Blocks.
Result<PreviewReply> preview_join(const std::string& token, const SetupOptions& options,
                                  const TransportFactory& transport, const JoinTimes& times = {});

// The inviter's side.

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
  std::optional<Member> admitted;  // must be stored before the reply is sent
};
// Admits or refuses a JoinRequest. `link_key`, `token_id` and `address` come from
// TransportHandler::join_opened. The host of `address` replaces wildcard hosts in the request.
// Counts one use of the token only if the node is admitted.
Admission admit(BytesView request, const Key32& link_key, const TokenId& token_id,
                const std::string& address, const AdmitContext& context);

// Creates a token. `addresses` comes from own_addresses(). Fails like Invites::create().
Result<InviteReply> make_invitation(const InviteRequest& request, const ClusterId& cluster,
                                    const Key32& own_link_key,
                                    const std::vector<std::string>& addresses, Invites& invites,
                                    WallTime now);

}  // namespace syncline
