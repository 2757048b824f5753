#include <algorithm>

#include "node/link/link_transport.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t kBudget = 2048;  // datagrams per service(): a few milliseconds
constexpr seconds kSilence{9};         // timeout of an idle link: more than two ENet pings
constexpr seconds kUnanswered{4};      // timeout while data is unacknowledged
constexpr seconds kStall{1};           // a service() this late means that we stalled
constexpr seconds kAfterStall{3};
constexpr seconds kUnconfirmed{2};  // from our response to the peer's first datagram
constexpr seconds kConnecting{5};   // from the handshake to a link that is up
constexpr std::chrono::minutes kJoinFor{2};
constexpr milliseconds kReconnect{50};
// A node may not believe that it was evicted. Its next link would end in the same way.
constexpr milliseconds kReconnectIfDisowned{5000};

}  // namespace

Clock::time_point LinkTransport::service(Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  guard_->progress();
  set_time(now);
  budget_ = kBudget;
  socket_->woken();
  for (const DatagramSocket::Bounce& bounce : socket_->take_bounces())
    for (auto& [id, slot] : connections_) slot.link->bounced(bounce);
  receive();
  run_timers();
  renew_keys();
  dial_all();
  pump_all(true);
  sweep();
  return service_due_ = next_time(socket_->flush());
}

// Takes a stall of this process out of the links' timeouts: the peers' datagrams may be waiting in
// the socket. This must happen before the links see `now`, because their clocks must not run
// backwards. After a long stall the peers have probably given up, so they get only kAfterStall.
void LinkTransport::set_time(Clock::time_point now) {
  now_ = now;
  const auto stall = now_ - service_due_;
  if (service_due_ != Clock::time_point{} && stall >= kStall) {
    const auto heard_at_most = stall < kSilence ? now_ : now_ - kSilence + kAfterStall;
    for (auto& [id, slot] : connections_) slot.link->discount_stall(stall, heard_at_most);
  }
  service_due_ = std::max(service_due_, now_);
}

void LinkTransport::receive() {
  while (budget_ > 0) {
    const DatagramSocket::Received* datagram = socket_->peek();
    if (!datagram) break;
    const auto index = receiver_index(datagram->bytes);
    const bool data =
        index && byte_at(datagram->bytes, 0) == static_cast<std::uint8_t>(DatagramType::data);
    const bool whole = data && datagram->bytes.size() >= kSealBytes;
    if (const Id id = whole ? connections_.id_of(*index) : 0; connections_.live(id)) {
      serve(id);
      continue;
    }
    --budget_;
    if (index && !data)
      take_answer(*datagram);
    else if (!index)
      answer(*datagram);
    socket_->pop();
  }
}

const DatagramSocket::Received* LinkTransport::next_for(const LinkConnection& connection) {
  if (budget_ == 0) return nullptr;
  const DatagramSocket::Received* datagram = socket_->peek();
  if (!datagram || datagram->bytes.size() < kSealBytes ||
      byte_at(datagram->bytes, 0) != static_cast<std::uint8_t>(DatagramType::data))
    return nullptr;
  if (connections_.id_of(u32_at(datagram->bytes, 1)) != connection.identity().id) return nullptr;
  --budget_;
  return datagram;
}

// Lets one connection read its datagrams, then handles its confirmation or its end.
void LinkTransport::serve(Id id) {
  LinkConnection& link = *connections_.live(id);
  const bool proven = link.confirmed(), was_challenged = link.is_challenged();
  const std::size_t before = budget_;
  link.service(now_);
  if (budget_ == before && next_for(link))
    socket_->pop();  // ENet read nothing: drop the datagram, or we would loop for ever
  if (!proven && link.confirmed() && !link.over()) on_confirmed(link);
  if (was_challenged && !link.is_challenged()) settle_contest(link);
  connections_.reindex(id);
  if (link.over()) sweep();
}

// A confirmed link replaces the peer's old one, which the peer has evidently lost. Simultaneous
// dials were settled earlier, by our_dial_wins().
void LinkTransport::on_confirmed(LinkConnection& link) {
  if (link.identity().role != LinkConnection::Role::member) return;
  const auto found = peers_.find(link.identity().node);
  if (found == peers_.end()) return link.end(LinkEnd::finished, "no longer in the cluster", now_);
  if (found->second.config.gone)
    return link.end(LinkEnd::not_member, "no longer in the cluster", now_);
  Peer& peer = found->second;
  std::erase(peer.unconfirmed, link.identity().id);
  end_unconfirmed(peer, "the other server finished another handshake");
  LinkConnection* other = connections_.live(peer.link);
  if (other) {
    peer.clones.replaced(other->remote(), link.remote(), now_);
    other->end(LinkEnd::replaced, "the other server started a new connection", now_);
  }
  peer.link = link.identity().id;
  cancel_dials(peer.dialer);
  sweep();  // link_down of the old one comes before link_up of this
}

void LinkTransport::run_timers() {
  std::vector<Id> due;
  for (auto& [id, slot] : connections_) {
    check_timeouts(*slot.link);
    if (budget_ > 0) slot.link->check_peer(urgent_, now_);  // else its answer may still be unread
    if (!slot.link->over() && slot.link->due() <= now_) due.push_back(id);
  }
  for (Id id : due)
    if (connections_.live(id)) serve(id);
}

// Runs on the StallGuard's thread. Returns false if no work is waiting for service().
bool LinkTransport::send_heartbeats() {
  if (!socket_->readable()) return false;
  for (auto& [id, slot] : connections_)
    if (slot.link->up() && !slot.link->over()) slot.link->keep_alive();
  socket_->flush();
  return true;
}

void LinkTransport::check_timeouts(LinkConnection& link) {
  using Role = LinkConnection::Role;
  const auto age = now_ - link.born();
  if (!link.confirmed() && age >= kUnconfirmed)
    return link.end(LinkEnd::none, "the other server did not finish the handshake", now_);
  if (!link.up() && age >= kConnecting) return link.end(LinkEnd::none, "no answer", now_);
  if (link.identity().calls_gone && age >= kConnecting)
    return link.end(LinkEnd::not_member, "no longer in the cluster", now_);
  if (now_ - link.last_heard() >= kSilence)
    return link.end(LinkEnd::none, "no answer for 9 seconds", now_);
  if (link.up() && link.unanswered_since() <= now_ - kUnanswered)
    return link.end(LinkEnd::none, "no acknowledgement for 4 seconds", now_);
  if (link.identity().role != Role::member && age >= kJoinFor)
    link.end(LinkEnd::finished, "the join timed out", now_);
}

void LinkTransport::pump_all(bool tell) {
  if (rate_.limited())
    connections_.pump_round_robin(now_);
  else
    for (auto& [id, slot] : connections_) slot.link->pump(now_);
  for (auto& [id, slot] : connections_) slot.link->watch_peer(urgent_, now_);
  if (!tell) return;
  std::vector<Id> ids;
  for (auto& [id, slot] : connections_) ids.push_back(id);
  for (Id id : ids)
    if (LinkConnection* link = connections_.live(id); link && link->notify_writable())
      link->pump(now_);
}

// Removes all ended connections before reporting them, because the handler may call back.
void LinkTransport::sweep() {
  for (auto& link : connections_.take_ended()) report_end(*link);
}

void LinkTransport::report_end(LinkConnection& link) {
  const LinkConnection::Identity& who = link.identity();
  if (who.role != LinkConnection::Role::member) {
    const bool known = link.up() || who.role == LinkConnection::Role::join_out;
    if (known) handler_.join_closed(who.id, link.reason());
    return;
  }
  const auto found = peers_.find(who.node);
  const bool was_up = link.up() && !who.calls_gone;
  if (found != peers_.end()) {
    Peer& peer = found->second;
    peer.past.sent_bytes += link.sent_bytes();
    peer.past.received_bytes += link.received_bytes();
    std::erase(peer.unconfirmed, who.id);
    if (peer.link == who.id) peer.link = 0;
    if (was_up) peer.dialer.restart(now_, link.disowned() ? kReconnectIfDisowned : kReconnect);
  }
  if (link.disowned()) handler_.disowned(who.node);
  if (was_up) handler_.link_down(who.node, link.reason());
}

Clock::time_point LinkTransport::next_time(bool flushed) {
  if (budget_ == 0 && socket_->peek()) return now_;
  Clock::time_point next = now_ + seconds(10);
  if (!flushed) next = now_ + milliseconds(1);
  for (auto& [id, slot] : connections_) {
    const LinkConnection& link = *slot.link;
    next = std::min({next, link.due(), link.peer_check_due(), link.last_heard() + kSilence});
    if (link.up() && link.unanswered_since() != Clock::time_point::max())
      next = std::min(next, link.unanswered_since() + kUnanswered);
    if (!link.confirmed()) next = std::min(next, link.born() + kUnconfirmed);
    if (!link.up()) next = std::min(next, link.born() + kConnecting);
  }
  for (auto& [node, peer] : peers_)
    if (needs_dial(peer)) next = std::min(next, peer.dialer.next());
  for (auto& [id, joining] : joining_)
    next = std::min({next, joining.dialer.next(), joining.deadline});
  if (!joins_failed_.empty()) next = now_;
  return std::max(next, now_);
}

bool LinkTransport::needs_dial(const Peer& peer) {
  return !connections_.live(peer.link) &&
         std::none_of(peer.unconfirmed.begin(), peer.unconfirmed.end(),
                      [this](Id id) { return connections_.live(id) != nullptr; });
}

void LinkTransport::end_unconfirmed(Peer& peer, const std::string& reason) {
  for (const Id id : std::exchange(peer.unconfirmed, {}))
    if (LinkConnection* unconfirmed = connections_.live(id))
      unconfirmed->end(LinkEnd::none, reason, now_);
}

// Returns the link to this node if it is up, else null.
LinkConnection* LinkTransport::link_to(const NodeId& node) const {
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return nullptr;
  LinkConnection* link = connections_.live(peer->second.link);
  return link && link->up() ? link : nullptr;
}

LinkConnection* LinkTransport::add_link(const LinkConnection::Identity& identity,
                                        const HandshakeDone& done) {
  auto link = LinkConnection::create(
      identity, done, {tuning_.keys, tuning_.datagram_bytes, tuning_.probes}, *this, now_);
  return link ? connections_.add(std::move(link)) : nullptr;
}

void LinkTransport::link_connected(LinkConnection& link) {
  const LinkConnection::Identity& who = link.identity();
  if (who.role != LinkConnection::Role::member)
    return handler_.join_opened(who.id, who.peer_key, who.token_id, to_string(link.remote()));
  const auto found = peers_.find(who.node);
  if (found == peers_.end() || found->second.link != who.id) return;
  found->second.ignored_inits = 0;
  found->second.reported.clear();
  redial_others(who.node);
  handler_.link_up(who.node);
}

// One link coming back suggests that the network is back. Skips the back-off for the other peers.
void LinkTransport::redial_others(const NodeId& but) {
  for (auto& [node, peer] : peers_) {
    if (node != but && peer.dialer.rounds() > 1 && needs_dial(peer)) peer.dialer.restart(now_, {});
  }
}

void LinkTransport::link_message(LinkConnection& link, Lane lane, SharedBytes message) {
  const LinkConnection::Identity& who = link.identity();
  // Not sooner: a former member that has evicted this node must get the chance to say so.
  if (who.calls_gone) return link.end(LinkEnd::not_member, "no longer in the cluster", now_);
  if (who.role == LinkConnection::Role::member)
    handler_.received(who.node, lane, std::move(message));
  else
    handler_.join_received(who.id, message);
}

void LinkTransport::link_writable(LinkConnection& link, Lane lane) {
  if (link.identity().role == LinkConnection::Role::member)
    handler_.writable(link.identity().node, lane);
}

}  // namespace syncline
