#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sodium.h>

#include <algorithm>
#include <chrono>

#include "node/link/link_transport.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr std::chrono::seconds kRenewAgain{2};
constexpr std::size_t kRoundsBeforeComplaint = 3;

std::uint64_t wall_ns() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::nanoseconds>(now).count());
}

std::string no_answer(const std::vector<std::string>& addresses) {
  return fmt::format("no answer from {}", fmt::join(addresses, ", "));
}

}  // namespace

std::uint32_t LinkTransport::new_index() {
  std::uint32_t index = 0;
  do {
    index = randombytes_random();
  } while (index == 0 || connections_.id_of(index) != 0 || dials_.contains(index));
  return index;
}

void LinkTransport::dial_all() {
  std::vector<NodeId> alone;
  for (auto& [node, peer] : peers_)
    if (needs_dial(peer)) alone.push_back(node);
  for (const NodeId& node : alone)  // a report may change the list
    if (const auto found = peers_.find(node); found != peers_.end()) dial_peer(node, found->second);

  std::vector<Id> joins;
  for (auto& [id, joining] : joining_) joins.push_back(id);
  for (Id id : joins)
    if (const auto found = joining_.find(id); found != joining_.end())
      dial_inviter(id, found->second);
  for (auto& [id, reason] : std::exchange(joins_failed_, {})) handler_.join_closed(id, reason);
}

void LinkTransport::dial_peer(const NodeId& node, Peer& peer) {
  std::string problem;
  if (const auto to = peer.dialer.due(now_, resolver_, *socket_)) {
    HandshakeInitiator::Options options;
    options.kind = HandshakeKind::member;
    options.responder = peer.config.public_key;
    options.cluster = options_.cluster;
    options.psk = options_.cluster_psk;
    if (handler_.is_refused_clone()) options.session = kRefusedCloneSession;
    const Status sent = send_init(Dial::For::link, node, 0, options, *to, peer.dialer);
    if (!sent) problem = sent.error().message;
  }
  if (problem.empty()) problem = peer.dialer.problem();
  if (problem.empty() && peer.dialer.rounds() > kRoundsBeforeComplaint && peer.reported.empty())
    problem = no_answer(peer.dialer.addresses());
  if (!problem.empty())
    report_dial(node, DialFailure::unreached, problem);  // last: the handler may remove the peer
}

void LinkTransport::dial_inviter(Id id, Joining& joining) {
  if (now_ >= joining.deadline) {
    const std::string& problem =
        joining.problem.empty() ? joining.dialer.problem() : joining.problem;
    // A node answers only callers with a key of its own cluster.
    const std::string silence =
        no_answer(joining.dialer.addresses()) + ": no server with this cluster's key answers there";
    return close_join(id, problem.empty() ? silence : problem);
  }
  const auto to = joining.dialer.due(now_, resolver_, *socket_);
  if (!to) return;
  HandshakeInitiator::Options options;
  options.kind = HandshakeKind::join;
  options.responder = joining.target.join_key;
  options.psk = joining.target.token_secret;
  options.token_id = joining.target.token_id;
  const Status sent = send_init(Dial::For::join, {}, id, options, *to, joining.dialer);
  if (!sent) close_join(id, sent.error().message);
}

// The initiator rekeys. Data flows with the old keys meanwhile.
void LinkTransport::renew_keys() {
  for (auto& [id, slot] : connections_) {
    LinkConnection& link = *slot.link;
    const LinkConnection::Identity& who = link.identity();
    const auto ms =
        std::chrono::duration_cast<std::chrono::milliseconds>(now_.time_since_epoch()).count();
    if (link.over() || !link.up() || !who.initiator || who.role != LinkConnection::Role::member ||
        now_ < slot.renew_at || !link.channel().wants_rekey(static_cast<std::uint64_t>(ms)))
      continue;
    slot.renew_at = now_ + kRenewAgain;
    HandshakeInitiator::Options options;
    options.kind = HandshakeKind::member;
    options.responder = who.peer_key;
    options.cluster = options_.cluster;
    options.psk = options_.cluster_psk;
    options.session = link.session();
    if (const auto peer = peers_.find(who.node); peer != peers_.end())
      (void)send_init(Dial::For::renewal, who.node, id, options, link.remote(),
                      peer->second.dialer);
  }
}

Status LinkTransport::send_init(Dial::For what, const NodeId& node, Id id,
                                HandshakeInitiator::Options options, const Endpoint& to,
                                Dialer& dialer) {
  options.own = own_;
  options.index = new_index();
  options.timestamp = last_timestamp_ = std::max(last_timestamp_ + 1, wall_ns());
  options.ciphers = ciphers_;
  options.ephemeral = new_ephemeral();
  auto handshake = HandshakeInitiator::start(options, dialer.cookie(now_));
  sodium_memzero(&options.psk, sizeof options.psk);
  if (!handshake) return std::unexpected(handshake.error());
  reply({to}, handshake->message());
  dials_.emplace(options.index, Dial{what, node, id, now_, std::move(*handshake)});
  const auto oldest = dialer.add_pending(options.index);
  if (oldest) dials_.erase(*oldest);
  return {};
}

void LinkTransport::take_answer(const DatagramSocket::Received& datagram) {
  const auto found = dials_.find(*receiver_index(datagram.bytes));
  if (found == dials_.end()) return;
  auto outcome = found->second.handshake.receive(datagram.bytes);
  if (auto* done = std::get_if<HandshakeDone>(&outcome)) {
    const Dial call = std::move(found->second);
    dials_.erase(found);
    dial_done(call, *done, datagram.from);
  } else if (auto* refused = std::get_if<HandshakeInitiator::Refused>(&outcome)) {
    dial_refused(found->second, *refused);
  } else if (auto* cookie = std::get_if<Mac>(&outcome)) {
    keep_cookie(found->second, *cookie);
  }
}

void LinkTransport::dial_done(const Dial& call, const HandshakeDone& done, const Endpoint& from) {
  using Role = LinkConnection::Role;
  if (call.what == Dial::For::join) {
    const auto found = joining_.find(call.id);
    if (found == joining_.end()) return;
    const JoinTarget target = found->second.target;
    cancel_dials(found->second.dialer);
    joining_.erase(found);
    add_link({call.id, Role::join_out, true, {}, target.join_key, target.token_id, from}, done);
    return;
  }
  const auto found = peers_.find(call.node);
  // A refused clone connects to nobody, even if a peer answers its init.
  if (found == peers_.end() || handler_.is_refused_clone()) return;
  Peer& peer = found->second;
  LinkConnection* link = connections_.live(peer.link);
  if (call.what == Dial::For::renewal && !done.fresh) {
    if (link && link->identity().id == call.id) {
      link->renew(done, true, now_);
      connections_.reindex(call.id);
    }
    return;
  }
  if (link && call.what == Dial::For::link) return;  // another link came first
  if (link) link->end(LinkEnd::none, "the other server has lost the connection", now_);
  end_unconfirmed(peer, "our own handshake finished first");
  cancel_dials(peer.dialer);
  const Id id = next_id_++;
  const bool gone = peer.config.gone;
  if (!add_link({id, Role::member, true, call.node, peer.config.public_key, {}, from, gone}, done))
    return;
  if (gone)
    peer.unconfirmed.push_back(id);  // its first message ends it, or else check_timeouts()
  else
    peer.link = id;
}

// A refusal can be forged, so members are dialed again. A newcomer gives up, unless it has other
// addresses: the member that refuses may not have heard of the token yet.
void LinkTransport::dial_refused(const Dial& call, const HandshakeInitiator::Refused& refused) {
  if (call.what == Dial::For::join) {
    const auto found = joining_.find(call.id);
    if (found == joining_.end()) return;
    found->second.problem = refused.reason;
    if (found->second.target.addresses.size() == 1) close_join(call.id, refused.reason);
    return;
  }
  if (refused.is_proven && refused.code == HandshakeRefusal::second) withdraw_as_clone(call.node);
  report_dial(call.node, refused.is_proven ? DialFailure::rejected : DialFailure::refused,
              refused.reason);
}

// The clone itself remembers the refusal, because the members could recognize it only by its
// address, and the original must remain free to change that. A former member's word does not count.
void LinkTransport::withdraw_as_clone(const NodeId& refuser) {
  const auto found = peers_.find(refuser);
  if (found == peers_.end() || found->second.config.gone || handler_.is_refused_clone()) return;
  handler_.refused_as_clone(refuser);
  for (auto& [id, slot] : connections_) {
    if (!slot.link->over()) slot.link->end(LinkEnd::finished, "refused as a clone", now_);
  }
}

void LinkTransport::keep_cookie(const Dial& call, const Mac& cookie) {
  if (call.what == Dial::For::join) {
    if (const auto found = joining_.find(call.id); found != joining_.end())
      found->second.dialer.keep_cookie(cookie, now_);
  } else if (const auto found = peers_.find(call.node); found != peers_.end()) {
    found->second.dialer.keep_cookie(cookie, now_);
  }
}

void LinkTransport::cancel_dials(Dialer& dialer) {
  for (std::uint32_t index : dialer.pending()) dials_.erase(index);
  dialer.forget_pending();
  dialer.forget_names(resolver_);
}

void LinkTransport::report_dial(NodeId node, DialFailure how, const std::string& reason) {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  const bool is_proven = how == DialFailure::rejected;
  if (peer.reported == reason && (peer.reported_proof || !is_proven)) return;
  peer.reported = reason;
  peer.reported_proof = is_proven;
  handler_.dial_failed(node, how, reason);
}

// The handler is told at the end of service().
void LinkTransport::close_join(Id id, const std::string& reason) {
  const auto found = joining_.find(id);
  if (found == joining_.end()) return;
  cancel_dials(found->second.dialer);
  joins_failed_.emplace_back(id, reason);
  joining_.erase(found);
}

}  // namespace syncline
