#include <sodium.h>

#include <algorithm>
#include <chrono>

#include "node/link/link_transport.h"
#include "protocol/limits.h"
#include "protocol/rule.h"

namespace syncline {
namespace {

// How long we expect a response to our own init.
constexpr std::chrono::seconds kOwnDialTimeout{1};
// After this many ignored inits we respond: perhaps our own inits cannot reach the peer.
constexpr unsigned kMaxIgnoredInits = 3;
constexpr std::chrono::minutes kCloneLogInterval{1};

const char* describe(HandshakeRefusal why) {
  switch (why) {
    case HandshakeRefusal::version:
      return "uses another version of the connection protocol";
    case HandshakeRefusal::cannot_read:
      return "belongs to another cluster";
    case HandshakeRefusal::not_member:
      return "is not on the list of servers";
    case HandshakeRefusal::token:
      return "has no valid token";
    case HandshakeRefusal::stale:
      return "has a clock that went backwards, or somebody replays its handshakes";
    case HandshakeRefusal::second:
      return "uses the keys of a server that is already connected";
  }
  return "was refused";
}

}  // namespace

void LinkTransport::answer(const DatagramSocket::Received& datagram) {
  if (datagram.bytes.size() != wire::init_bytes || handler_.is_refused_clone()) return;
  const auto type = static_cast<DatagramType>(byte_at(datagram.bytes, wire::type_at));
  if (type != DatagramType::init && (type != DatagramType::join_init || !for_joins_)) return;
  Responder& own = type == DatagramType::init ? for_members_ : *for_joins_;
  if (!own.mac1_ok(datagram.bytes)) return;

  const auto ms = static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(now_.time_since_epoch()).count());
  const Bytes from = datagram.from.key();
  switch (
      gate_.admit(own.cookies.mac2_ok(datagram.bytes, from, ms), datagram.from.rate_source(), ms)) {
    case HandshakeGate::Verdict::drop:
      return;
    case HandshakeGate::Verdict::ask_cookie:
      return reply(datagram.way_back(), own.cookies.reply(datagram.bytes, from, ms));
    case HandshakeGate::Verdict::answer:
      break;
  }
  auto opened = HandshakeResponder::open({own.keys, options_.cluster}, datagram.bytes);
  if (const HandshakeRefusal* why = std::get_if<HandshakeRefusal>(&opened))
    return refuse(datagram, *why);
  auto& responder = std::get<HandshakeResponder>(opened);
  if (responder.kind() == HandshakeKind::member)
    answer_member(responder, datagram);
  else
    answer_newcomer(responder, datagram);
}

void LinkTransport::answer_member(HandshakeResponder& responder,
                                  const DatagramSocket::Received& datagram) {
  if (!responder.read_payload(options_.cluster_psk)) return;
  const auto node = node_of_key_.find(responder.caller());
  if (node == node_of_key_.end()) {
    reply(datagram.way_back(), responder.proven_refusal(HandshakeRefusal::not_member));
    return log_refusal(datagram.from, HandshakeRefusal::not_member);
  }
  Peer& peer = peers_.at(node->second);
  if (responder.session() == kRefusedCloneSession) {
    // It has a timestamp of its own, or a clone whose clock is ahead would lock the original out.
    if (responder.timestamp() <= peer.clones.notice_timestamp) return;
    peer.clones.notice_timestamp = responder.timestamp();
    return refuse_clone(peer.clones, datagram.way_back(),
                        responder.proven_refusal(HandshakeRefusal::second));
  }
  if (responder.timestamp() <= peer.last_timestamp)
    return refuse(datagram, HandshakeRefusal::stale);
  peer.last_timestamp = responder.timestamp();

  LinkConnection* link = connections_.live(peer.link);
  const bool renewal = link && link->confirmed() && responder.session() == link->session();
  if (!renewal && link && peer.clones.detected(now_) && datagram.from != peer.clones.kept &&
      datagram.from != link->remote()) {
    peer.clones.seen = now_;
    peer.clones.contest = {peer.link, datagram.way_back(),
                           responder.proven_refusal(HandshakeRefusal::second)};
    return link->challenge();
  }
  if (!renewal && (our_dial_wins(peer) || tries_better_address(peer, datagram.from))) {
    if (++peer.ignored_inits == 1)
      peer.dialer.restart(now_, {});  // the peer may have been down when we dialed
    return;
  }
  auto accepted = responder.accept(new_index(), ciphers_, !renewal, new_ephemeral());
  if (!accepted) return;
  if (renewal) {
    link->renew(accepted->done, false, now_);
    connections_.reindex(peer.link);
  } else {
    cancel_dials(peer.dialer);
    if (peer.unconfirmed.size() == limits::pending_inits) {
      if (LinkConnection* oldest = connections_.live(peer.unconfirmed.front()))
        oldest->end(LinkEnd::none, "the other server reconnected", now_);
      peer.unconfirmed.pop_front();
    }
    const Id id = next_id_++;
    const LinkConnection::Identity who{id,
                                       LinkConnection::Role::member,
                                       false,
                                       node->second,
                                       responder.caller(),
                                       {},
                                       datagram.from,
                                       false,
                                       datagram.at};
    if (!add_link(who, accepted->done)) return;
    peer.unconfirmed.push_back(id);
  }
  reply(datagram.way_back(), accepted->response);
}

// A node that starts in the middle of a peer's round of dials is reached over any network by
// chance. So it ignores the first such init, and dials the addresses in its own order.
bool LinkTransport::tries_better_address(const Peer& peer, const Endpoint& from) {
  const std::vector<std::string>& addresses = peer.dialer.addresses();
  const auto found = std::ranges::find(addresses, to_string(from));
  return RULE(first_address_gets_its_chance, peer.ignored_inits == 0 && needs_dial(peer) &&
                                                 found != addresses.begin() &&
                                                 found != addresses.end());
}

// If both nodes dial at once, the one with the smaller key ignores the other's init for a while.
bool LinkTransport::our_dial_wins(const Peer& peer) const {
  if (!(own_.public_key < peer.config.public_key) || peer.ignored_inits >= kMaxIgnoredInits)
    return false;
  if (const LinkConnection* link = connections_.live(peer.link))
    return link->identity().initiator && !link->up() && now_ - link->born() < kOwnDialTimeout;
  return std::any_of(peer.dialer.pending().begin(), peer.dialer.pending().end(),
                     [&](std::uint32_t index) {
                       const auto call = dials_.find(index);
                       return call != dials_.end() && now_ - call->second.sent < kOwnDialTimeout;
                     });
}

// Call when the peer has answered the link's latest challenge.
void LinkTransport::settle_contest(const LinkConnection& link) {
  const auto found = peers_.find(link.identity().node);
  if (found == peers_.end()) return;
  CloneDetector& clones = found->second.clones;
  const auto contest = std::exchange(clones.contest, std::nullopt);
  if (contest && contest->link == link.identity().id)
    refuse_clone(clones, contest->caller, contest->refusal);
}

void LinkTransport::refuse_clone(CloneDetector& clones, const UdpRoute& caller, BytesView refusal) {
  reply(caller, refusal);
  clones.refused = now_;
  clones.other = caller.to;
  if (now_ - clones.logged < kCloneLogInterval) return;
  clones.logged = now_;
  log_refusal(caller.to, HandshakeRefusal::second);
}

void LinkTransport::answer_newcomer(HandshakeResponder& responder,
                                    const DatagramSocket::Received& datagram) {
  const std::optional<Key32> secret = handler_.token_secret(responder.token_id());
  if (!secret || !responder.read_payload(*secret)) return refuse(datagram, HandshakeRefusal::token);
  const auto is_open = [this](const TokenId& token) { return handler_.is_token_open(token); };
  if (!connections_.reserve_join_link(responder.token_id(), is_open, now_)) return;
  auto accepted = responder.accept(new_index(), ciphers_, true, new_ephemeral());
  if (!accepted) return;
  const LinkConnection::Identity who{
      next_id_++,         LinkConnection::Role::join_in, false,         {},
      responder.caller(), responder.token_id(),          datagram.from, false,
      datagram.at};
  if (!add_link(who, accepted->done)) return;
  reply(datagram.way_back(), accepted->response);
}

void LinkTransport::refuse(const DatagramSocket::Received& datagram, HandshakeRefusal why) {
  reply(datagram.way_back(), refusal_reply(datagram.bytes, why));
  log_refusal(datagram.from, why);
}

void LinkTransport::log_refusal(const Endpoint& caller, HandshakeRefusal why) {
  const auto ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(now_.time_since_epoch()).count();
  if (refusals_told_.take(static_cast<std::uint64_t>(ms)))
    handler_.caller_refused(to_string(caller), describe(why));
}

void LinkTransport::reply(const UdpRoute& route, BytesView datagram) {
  const std::span<std::uint8_t> buffer = socket_->reserve();
  std::copy(datagram.begin(), datagram.end(), buffer.begin());
  socket_->commit(route, datagram.size());
}

}  // namespace syncline
