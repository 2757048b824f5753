#include "node/link/transport.h"

#include <fmt/format.h>
#include <sodium.h>

#include <algorithm>

#include "node/link/link_transport.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

void fill_random(void* out, std::size_t size) { randombytes_buf(out, size); }

}  // namespace

Result<std::unique_ptr<Transport>> Transport::create(const Options& options,
                                                     TransportHandler& handler) {
  return LinkTransport::create(options, {}, handler);
}

Result<std::unique_ptr<Transport>> LinkTransport::create(const Options& options,
                                                         const Tuning& tuning,
                                                         TransportHandler& handler) {
  if (sodium_init() < 0) return fail(Error::Code::unsupported, "libsodium cannot be initialised");
  const Result<HostPort> listen = parse_host_port(options.listen);
  if (!listen) return std::unexpected(listen.error());
  auto socket = DatagramSocket::bind(*listen, tuning.socket);
  if (!socket) return std::unexpected(socket.error());
  return std::unique_ptr<Transport>(
      new LinkTransport(options, tuning, std::move(*socket), handler));
}

LinkTransport::LinkTransport(const Options& options, const Tuning& tuning,
                             std::unique_ptr<DatagramSocket> socket, TransportHandler& handler)
    : options_(options),
      tuning_(tuning),
      ciphers_(tuning.ciphers ? tuning.ciphers : available_ciphers()),
      own_{options.keys.secret, options.keys.public_key},
      handler_(handler),
      socket_(std::move(socket)),
      resolver_(tuning.look_up),
      for_members_(options.keys),
      for_joins_(options.join_keys) {}

LinkTransport::Responder::Responder(const LinkKeys& link_keys)
    : keys{link_keys.secret, link_keys.public_key},
      mac1_ok(link_keys.public_key),
      cookies(link_keys.public_key, fill_random) {}

LinkTransport::~LinkTransport() {
  guard_.reset();
  const auto now = moment();
  for (auto& [id, slot] : connections_) slot.link->end(LinkEnd::stopping, "stopping", now);
  socket_->flush();
  sodium_memzero(&options_.cluster_psk, Key32::size);
  sodium_memzero(&options_.keys.secret, Key32::size);
  if (options_.join_keys) sodium_memzero(&options_.join_keys->secret, Key32::size);
}

void LinkTransport::set_peers(const std::vector<LinkPeer>& peers) {
  const std::lock_guard lock(mutex_);
  const auto now = moment();
  std::unordered_map<NodeId, const LinkPeer*> wanted;
  for (const LinkPeer& peer : peers)
    if (peer.public_key != own_.public_key) wanted[peer.node] = &peer;
  for (auto at = peers_.begin(); at != peers_.end();) {
    Peer& peer = at->second;
    const auto found = wanted.find(at->first);
    const bool stays = found != wanted.end() && found->second->public_key == peer.config.public_key;
    if (stays && (peer.config.gone || !found->second->gone)) {
      ++at;
      continue;
    }
    // A peer believes `not_member`, so only former members get it. A leaving node also removes all
    // peers from its list.
    const LinkEnd code =
        found != wanted.end() && found->second->gone ? LinkEnd::not_member : LinkEnd::finished;
    std::deque<Id> all = peer.unconfirmed;
    all.push_back(peer.link);
    for (Id id : all)
      if (LinkConnection* link = connections_.live(id))
        link->end(code, "no longer in the cluster", now);
    cancel_dials(peer.dialer);
    node_of_key_.erase(peer.config.public_key);
    at = peers_.erase(at);
  }
  for (const auto& [node, peer] : wanted) {
    const auto found = peers_.find(node);
    if (found != peers_.end()) {
      if (found->second.config.addresses != peer->addresses) found->second.reported.clear();
      found->second.config = *peer;
      found->second.dialer.set_addresses(peer->addresses, resolver_);
      continue;
    }
    peers_.emplace(node, Peer{*peer, Dialer(peer->addresses), 0, {}, 0, 0, {}, {}});
    node_of_key_[peer->public_key] = node;
  }
  socket_->wake_at(now);
}

bool LinkTransport::send(const NodeId& peer, Lane lane, const SharedParts& message) {
  const std::lock_guard lock(mutex_);
  LinkConnection* link = link_to(peer);
  if (!link) return false;
  const bool taken = link->push(lane, message, moment());
  if (link->over()) socket_->wake_at(moment());  // service() reports it
  return taken;
}

void LinkTransport::set_upload_rate(std::uint64_t bytes_per_second) {
  const std::lock_guard lock(mutex_);
  rate_.set(bytes_per_second, moment());
  socket_->wake_at(moment());  // chunks may be waiting for the old rate
}

std::size_t LinkTransport::queued_bytes(const NodeId& peer, Lane lane) const {
  const LinkConnection* link = link_to(peer);
  return link ? link->queued_bytes(lane) : 0;
}

LinkStats LinkTransport::stats(const NodeId& peer) const {
  const std::lock_guard lock(mutex_);
  const auto found = peers_.find(peer);
  if (found == peers_.end()) return {};
  LinkStats out = found->second.past;
  const CloneDetector& clones = found->second.clones;
  if (clones.has_refused(moment())) out.second_address = to_string(clones.other);
  if (const LinkConnection* link = link_to(peer)) {
    out.sent_bytes += link->sent_bytes();
    out.received_bytes += link->received_bytes();
    out.rtt_us = link->rtt_us();
    out.address = to_string(link->remote());
  }
  return out;
}

JoinLinkId LinkTransport::join(const JoinTarget& target) {
  const std::lock_guard lock(mutex_);
  constexpr std::chrono::seconds kTimeout{10};
  const Id id = next_id_++;
  const auto now = moment();
  joining_.emplace(id, Joining{target, Dialer(target.addresses), now + kTimeout, {}});
  socket_->wake_at(now);
  return id;
}

bool LinkTransport::join_send(JoinLinkId link, BytesView message) {
  const std::lock_guard lock(mutex_);
  LinkConnection* found = connections_.live(link);
  return found && found->identity().role != LinkConnection::Role::member &&
         found->push(Lane::control, {Bytes(message)}, moment());
}

void LinkTransport::join_close(JoinLinkId link) {
  const std::lock_guard lock(mutex_);
  if (joining_.contains(link)) return close_join(link, "closed");
  LinkConnection* found = connections_.live(link);
  if (found && found->identity().role != LinkConnection::Role::member) found->finish();
  socket_->wake_at(moment());
}

void LinkTransport::suspend_heartbeats() {
  const std::lock_guard lock(mutex_);
  guard_->suspend();
}

void LinkTransport::flush() {
  const std::lock_guard lock(mutex_);
  set_time(moment());
  pump_all(false);
  socket_->wake_at(service_due_ = next_time(socket_->flush()));
}

}  // namespace syncline
