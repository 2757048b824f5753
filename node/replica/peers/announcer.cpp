#include "node/replica/peers/announcer.h"

namespace syncline::core {

constexpr std::uint64_t kAnnounceDelayMs = 100;
constexpr std::size_t kAnnounceAfterBytes = 256 << 10;  // a quarter of the writer's PushWindow
constexpr std::uint64_t kDigestMs = 15'000;
// After this long without a change, most nodes have the same version vector.
constexpr std::uint64_t kQuietMs = 1'000;
constexpr std::uint64_t kMaxDigestDelayMs = 5'000;

// The largest encoded entry of a version vector. The limits must allow for four vectors, because a
// Hello has three, and an Announce may be queued before the Hello has been sent.
constexpr std::size_t kMaxEntryBytes = ActorId::size + 10;
static_assert(4 * limits::page_entries * kMaxEntryBytes < limits::message_bytes);
static_assert(4 * limits::vector_entries * kMaxEntryBytes < limits::link_control_queue_bytes);

Hash128 digest_of(const VersionVector& vector) {
  Writer out;
  write(out, vector);
  return unkeyed_hash(out.data());
}

void Announcer::on_link_up(Peer& peer) {
  peer.told = {.own_seq = ledger_.log.last_seq(),
               .actor = ledger_.log.actor(),
               .caught_up = caught_up,
               .role = role};
  schedule_digest(peer);
  greet(peer);
}

// Splits a vector that is too large for one message. Sends all pages but the last as VectorPage
// messages, and returns the last for the caller's own message.
VersionVector Announcer::send_pages(const Peer& peer, VectorPage::Of of,
                                    const VersionVector& vector) {
  VersionVector page;
  for (const auto& [actor, seq] : vector.entries()) {
    if (page.size() == limits::page_entries)
      env_.send(peer.node, Lane::control, VectorPage{of, std::exchange(page, {})});
    page.raise(actor, seq);
  }
  return page;
}

void Announcer::greet(const Peer& peer) {
  using Of = VectorPage::Of;
  env_.send(peer.node, Lane::control,
            Hello{.name = env_.options.name,
                  .wall_ms = env_.now.wall_ms,
                  .actor = ledger_.log.actor(),
                  .ready = caught_up,
                  .vector = send_pages(peer, Of::vector, env_.index.vector()),
                  .epoch = ledger_.clock.epoch(),
                  .gc_watermark = send_pages(peer, Of::gc_watermark, ledger_.gc_watermark.held()),
                  .snapshot = send_pages(peer, Of::snapshot, collector_.next_snapshot()),
                  .snapshot_due_ms = collector_.next_due_ms(),
                  .role = role});
}

// Chooses the *neighbours*, the peers that are told promptly when this node receives another node's
// version. Normally a version comes directly from its writer, so this matters only for nodes that
// the writer cannot reach. If every node told every other, a change would cost O(n²) messages.
// Neighbours at exponential distances in the ring of node IDs spread the news in O(log n) steps.
void Announcer::on_peers_changed() {
  std::vector<Peer*> ring;
  for (auto& [node, peer] : peers_) {
    if (peer.greeted) ring.push_back(&peer);
  }
  std::ranges::rotate(ring, std::ranges::upper_bound(ring, env_.options.self, {}, &Peer::node));
  const GossipLimits& limits = env_.options.gossip;
  for (Peer* peer : ring) {
    peer->told.is_neighbour = ring.size() <= limits.all_up_to;
    due_ms_ = std::min(due_ms_, peer->told.digest_ms);
  }
  for (std::size_t distance = 1; distance <= ring.size(); distance *= limits.factor)
    ring[distance - 1]->told.is_neighbour = true;
}

void Announcer::on_advance(const ActorId& actor) {
  advanced_ms_ = env_.now.mono_ms;
  for (auto& [node, peer] : peers_) {
    if (actor != env_.options.actor) peer.told.news.insert(actor);
    const bool concerned = actor == env_.options.actor
                               ? !peer.push.on || peer.told.actor != actor
                               : peer.told.is_neighbour || peer.actor == actor;
    if (concerned && peer.greeted) schedule(peer, env_.now.mono_ms + kAnnounceDelayMs);
  }
}

void Announcer::on_received(Peer& peer, std::size_t bytes) {
  peer.told.unacknowledged_bytes += bytes;
  if (peer.told.unacknowledged_bytes >= kAnnounceAfterBytes && peer.told.announce_ms != kNever)
    schedule(peer, env_.now.mono_ms);
}

void Announcer::schedule(Peer& peer, std::uint64_t at_ms) {
  peer.told.announce_ms = std::min(peer.told.announce_ms, at_ms);
  due_ms_ = std::min(due_ms_, at_ms);
}

VersionVector Announcer::untold(const Peer& peer, bool everything) const {
  const auto entries_of = [this](const std::set<ActorId>& actors) {
    VersionVector entries;
    for (const ActorId& actor : actors) entries.raise(actor, env_.index.vector().get(actor));
    return entries;
  };
  VersionVector entries = entries_of(peer.told.news);
  if (everything) entries.merge(entries_of(peer.told.digested));
  if (everything || peer.told.own_seq < ledger_.log.last_seq())
    entries.raise(env_.options.actor, ledger_.log.last_seq());
  return entries;
}

void Announcer::announce(Peer& peer, bool everything) {
  const Announce message{ledger_.log.actor(), caught_up,
                         send_pages(peer, VectorPage::Of::vector, untold(peer, everything)), behind,
                         role};
  ++peer.told.announces;
  peer.told.announce_ms = kNever;
  peer.told.news.clear();
  if (everything) peer.told.digested.clear();
  peer.told.own_seq = ledger_.log.last_seq();
  peer.told.actor = message.actor;
  peer.told.caught_up = caught_up;
  peer.told.behind = behind;
  peer.told.role = role;
  env_.send(peer.node, Lane::control, message);
}

void Announcer::announce_news(Peer& peer) {
  Peer::Told& told = peer.told;
  told.announce_ms = kNever;
  told.unacknowledged_bytes = 0;
  if (told.actor != ledger_.log.actor() || told.caught_up != caught_up || !told.news.empty() ||
      told.own_seq < ledger_.log.last_seq())
    announce(peer);
}

void Announcer::schedule_digest(Peer& peer) {
  peer.told.digest_ms = env_.now.mono_ms + kDigestMs + env_.random() % 1000;
  peer.told.digest_deadline_ms = peer.told.digest_ms + kMaxDigestDelayMs;
}

// A peer that cannot match the digest asks for the whole vector, which is expensive. So the digest
// is delayed until the vector has stopped changing. If that does not happen in time, an Announce
// first brings the peer up to date.
void Announcer::send_digest(Peer& peer) {
  const std::uint64_t quiet_ms = advanced_ms_ + kQuietMs;
  peer.told.digest_ms = std::min(quiet_ms, peer.told.digest_deadline_ms);
  if (env_.now.mono_ms < peer.told.digest_ms) return;
  if (env_.now.mono_ms < quiet_ms) announce_news(peer);
  schedule_digest(peer);
  env_.send(peer.node, Lane::control, Digest{digest_of(env_.index.vector())});
  peer.told.digested.merge(std::exchange(peer.told.news, {}));
  peer.told.own_seq = ledger_.log.last_seq();
}

void Announcer::tick() {
  if (env_.now.mono_ms < due_ms_) return;
  due_ms_ = kNever;
  for (auto& [node, peer] : peers_) {
    if (!peer.greeted) continue;
    if (env_.now.mono_ms >= peer.told.announce_ms) announce_news(peer);
    if (env_.now.mono_ms >= peer.told.digest_ms) send_digest(peer);
    due_ms_ = std::min({due_ms_, peer.told.announce_ms, peer.told.digest_ms});
  }
}

}  // namespace syncline::core
