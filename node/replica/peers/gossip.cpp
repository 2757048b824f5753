#include "node/replica/peers/gossip.h"

#include <fmt/format.h>

#include "protocol/member.h"

namespace syncline::core {

Gossip::Gossip(Env& env, Ledger& ledger)
    : peers(env, ledger.members),
      problems(env, kClusterFolder),
      clock(env, ledger, peers, problems),
      announcer(env, ledger, peers),
      sender(env, ledger, peers, clock),
      receiver(env, ledger, peers, clock, announcer, problems),
      env_(env),
      ledger_(ledger) {}

void Gossip::on(const LinkPath& event) {
  if (Peer* peer = peers.find(event.peer)) peer->rtt_ms = event.rtt_ms;
}

void Gossip::on(const LinkDown& event) {
  if (const Peer* peer = peers.greeted(event.peer)) last_vectors_[event.peer] = peer->vector;
  peers.remove(event.peer);
  announcer.on_peers_changed();
  receiver.on_link_down(event.peer);
}

void Gossip::on(const SendRefused& event) {
  if (Peer* peer = peers.find(event.peer); peer && event.lane == Lane::small) peer->push.on = false;
}

// The empty Entries end a request whose answer was lost. The Announce shows what to ask for.
void Gossip::on(const LaneWritable& event) {
  Peer* peer = peers.find(event.peer);
  if (!peer || !peer->greeted || peer->push.on) return;
  env_.send(event.peer, Lane::small, Entries{env_.options.actor, 0, 0, {}, {}});
  announcer.announce(*peer, true);
}

std::optional<Message> Gossip::decode(Peer& peer, const SharedBytes& bytes) {
  Result<Message> message = decode_shared(bytes);
  if (!message && message.error().code != Error::Code::unsupported)  // of a later release
    problems.report(
        "", fmt::format("{} sent a {}; it was ignored", peer.name, message.error().message));
  if (!message || (!peer.greeted && !std::holds_alternative<Hello>(*message))) return std::nullopt;
  if (std::holds_alternative<Entries>(*message)) announcer.on_received(peer, bytes.size());
  return *std::move(message);
}

bool Gossip::on(Peer& peer, const Hello& hello) {
  ledger_.horizon.raise(hello.horizon);
  if (peer.greeted) {
    clock.on_hello(peer, hello, false);
    return false;
  }
  if (valid_node_name(hello.name)) peer.name = hello.name;  // the name goes into log lines
  const auto version = negotiate_version(hello.oldest_version, hello.version);
  if (!version) {
    const std::string reason =
        fmt::format("{} speaks protocol version {}, this node {}: update Syncline on the older one",
                    peer.name, hello.version, kProtocolVersion);
    problems.report("", reason);
    on_refusal(peer.node, reason, true);
    return false;
  }
  refusals_.erase(peer.node);
  peers.mark_greeted(peer);
  peer.protocol_version = *version;
  peer.ready = hello.ready;
  peer.standing = hello.standing;
  peer.actor = hello.actor;
  peer.catch_up_goal = hello.vector;
  peer.push.from_seq = ledger_.log.pushed_seq();
  for (const auto& [actor, seq] : hello.vector.entries()) receiver.learn(peer, actor, seq);
  announcer.on_peers_changed();
  clock.on_hello(peer, hello, true);
  receiver.on_greeted(peer);
  return true;
}

void Gossip::on_refusal(const NodeId& member, std::string why, bool mutual) {
  if (peers.greeted(member) || (mutual && announcer.fit)) return;
  std::erase_if(refusals_, [&](const auto& refusal) {
    return !std::ranges::binary_search(ledger_.members.ids(), refusal.first);
  });
  refusals_[member] = std::move(why);
}

std::string Gossip::exclusion() const {
  if (refusals_.empty() || peers.linked_members() > 0) return {};
  for (const NodeId& member : ledger_.members.ids()) {
    if (const auto refusal = refusals_.find(member); refusal != refusals_.end())
      return refusal->second;
  }
  return {};
}

void Gossip::on(Peer& peer, const Announce& announce) {
  peers.set_ready(peer, announce.ready);
  peer.behind = announce.behind;
  peer.standing = announce.standing;
  peer.actor = announce.actor;
  for (const auto& [actor, seq] : announce.vector.entries()) receiver.learn(peer, actor, seq);
  sender.on_acknowledged(peer);
  receiver.fill_gaps(peer, false);
  if (is_in_agreement()) problems.clear("");
}

void Gossip::on(Peer& peer, const Digest& digest) {
  if (digest.vector_hash == digest_of(env_.index.vector())) {
    peer.vector = env_.index.vector();
    sender.on_acknowledged(peer);
    if (is_in_agreement()) problems.clear("");
  } else if (digest.vector_hash != digest_of(peer.vector)) {
    env_.send(peer.node, Lane::control, AskVector{});
  }
}

// True if the node has a problem listed, but no records are refused any more, here or by a peer.
bool Gossip::is_in_agreement() const {
  if (problems.text("").empty() || !clock.problem().empty() || clock.refuses_any()) return false;
  return !peers.any([&](const Peer& peer) {
    return !peer.greeted || peer.vector.get(env_.options.actor) < ledger_.log.last_seq();
  });
}

void Gossip::tick() {
  const bool horizon_rose = collector_.tick();
  if (clock.tick() || horizon_rose) {
    for (const auto& [node, peer] : peers) announcer.greet(peer);
  }
  if (env_.now.mono_ms >= announcer.next_tick_ms() && is_in_agreement()) problems.clear("");
  announcer.tick();
  receiver.tick();
}

std::uint64_t Gossip::next_tick_ms() const {
  return std::min({clock.next_tick_ms(), announcer.next_tick_ms(), receiver.next_tick_ms()});
}

void Gossip::flush() {
  if (ledger_.log.pushed_seq() == ledger_.log.last_seq()) return;
  announcer.on_advance(env_.options.actor);
  sender.push();
}

// Counts the log positions that `a` has and `b` lacks.
static std::uint64_t surplus(const VersionVector& a, const VersionVector& b) {
  std::uint64_t count = 0;
  for (const auto& [actor, seq] : a.entries()) count += seq - std::min(seq, b.get(actor));
  return count;
}

std::optional<std::uint64_t> Gossip::behind_of_absent(const NodeId& node) const {
  if (!last_vectors_.contains(node)) return std::nullopt;
  return surplus(env_.index.vector(), last_vectors_.at(node));
}

std::vector<PeerView> Gossip::views() const {
  std::vector<PeerView> views;
  const VersionVector& own = env_.index.vector();
  for (const auto& [node, peer] : peers)
    views.push_back({node, peer.name, peer.greeted, peer.ready, surplus(own, peer.vector),
                     surplus(peer.vector, own), peer.standing});
  return views;
}

}  // namespace syncline::core
