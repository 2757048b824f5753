#include "node/replica/peers/gossip.h"

#include <fmt/format.h>

#include "protocol/member.h"

namespace syncline::core {

// The writer of a `chmod -R` waits for acknowledgements (see BurstPacer), so it gets early ones.
// They stop once this disk falls behind, because a long backlog would take the server out of
// service.
static bool is_quick_revision(const Index& index, const Entries::Item& item) {
  constexpr std::uint64_t kMaxPending = 1024;
  const auto* record = std::get_if<Record>(&item.entry);
  return record && record->revision && !item.attachment &&
         index.counts(record->folder).pending < kMaxPending;
}

Gossip::Gossip(Env& env, Ledger& ledger)
    : peers(env, ledger.members),
      requests(env),
      problems(env, kClusterFolder),
      clock(env, ledger, peers, problems),
      collector(env, ledger, peers),
      disposer(env, ledger, peers),
      roll_calls(env, ledger, peers, requests),
      announcer(env, ledger, peers, collector),
      sender(env, ledger, peers, clock, announcer),
      receiver(env, ledger, peers, requests, clock, announcer, roll_calls, problems),
      env_(env),
      ledger_(ledger) {}

void Gossip::on(const LinkPath& event) {
  if (Peer* peer = peers.find(event.peer)) peer->rtt_ms = event.rtt_ms;
}

void Gossip::on(const LinkDown& event) {
  if (const Peer* peer = peers.greeted(event.peer)) remember(*peer);
  peers.remove(event.peer);
  roll_calls.on_link_down(event.peer);
  announcer.on_peers_changed();
  receiver.on_link_down(event.peer);
}

void Gossip::on(const SendRefused& event) {
  if (Peer* peer = peers.find(event.peer); peer && event.lane == Lane::small) peer->push.on = false;
}

// Recovers after a full send queue has dropped messages to the peer. The empty Entries message ends
// a request whose answer was dropped, and the Announce tells the peer what to request.
void Gossip::on(const LaneWritable& event) {
  Peer* peer = peers.find(event.peer);
  if (!peer || !peer->greeted || peer->push.on) return;
  env_.send(event.peer, Lane::small, Entries{env_.options.actor, 0, 0, {}, {}});
  announcer.announce(*peer, true);
}

std::optional<Message> Gossip::decode(Peer& peer, const SharedBytes& bytes) {
  Result<Message> message = decode_shared(bytes);
  // An unsupported message comes from a later release, and is ignored silently.
  if (!message && message.error().code != Error::Code::unsupported)
    problems.report("",
                    fmt::format("{} sent a {}; it was ignored", peer.name, message.error().message),
                    ProblemKind::refused_changes);
  if (!message) return std::nullopt;
  const bool greets =
      std::holds_alternative<Hello>(*message) || std::holds_alternative<VectorPage>(*message);
  if (!peer.greeted && !greets) return std::nullopt;
  if (const auto* entries = std::get_if<Entries>(&*message)) {
    // Tiny or compressed files would fill the writer's window long before their size is due for an
    // acknowledgement, so count them as the writer does.
    std::size_t cost = 0;
    for (const Entries::Item& item : entries->items)
      cost += is_quick_revision(env_.index, item) ? push_cost(0) : push_cost(item);
    announcer.on_received(peer, std::max(cost, bytes.size()));
  }
  return *std::move(message);
}

void Gossip::on(Peer& peer, const VectorPage& page) {
  VersionVector& pages = peer.pages[page.of];
  if (pages.size() < limits::vector_entries) pages.merge(page.entries);
}

bool Gossip::on(Peer& peer, Hello& hello) {
  auto pages = std::exchange(peer.pages, {});
  hello.vector.merge(pages[VectorPage::Of::vector]);
  hello.gc_watermark.merge(pages[VectorPage::Of::gc_watermark]);
  hello.snapshot.merge(pages[VectorPage::Of::snapshot]);
  ledger_.gc_watermark.raise(hello.gc_watermark);
  collector.adopt(hello.snapshot, hello.snapshot_due_ms);
  if (peer.greeted) {
    clock.on_hello(peer, hello, false);
    return false;
  }
  // The name is validated because it is printed in log messages.
  if (valid_node_name(hello.name)) peer.name = hello.name;
  const std::string reason =
      version_mismatch(hello.oldest_version, hello.version, peer.name, env_.options.name);
  if (!reason.empty()) {
    problems.report("", reason, ProblemKind::old_release);
    on_refusal(peer.node, reason, true);
    return false;
  }
  refusals_.erase(peer.node);
  peers.mark_greeted(peer);
  peer.ready = hello.ready;
  peer.role = hello.role;
  peer.actor = hello.actor;
  peer.catch_up_goal = hello.vector;
  peer.push.from_seq = ledger_.log.pushed_seq();
  receiver.learn(peer, hello.vector);
  announcer.on_peers_changed();
  clock.on_hello(peer, hello, true);
  receiver.on_greeted(peer);
  roll_calls.start(peer);
  return true;
}

// A node that has caught up ignores a mutual refusal, which does not say which side is at fault. If
// it is ephemeral (its disk is discarded with it, as in a container), it ignores every refusal,
// because a member that is just starting may not know it yet, and that must not take it out of
// service.
void Gossip::on_refusal(const NodeId& member, std::string why, bool mutual) {
  if (peers.greeted(member) || ((mutual || env_.options.ephemeral) && announcer.caught_up)) return;
  std::erase_if(refusals_, [&](const auto& refusal) {
    return !std::ranges::binary_search(ledger_.members.ids(), refusal.first);
  });
  refusals_[member] = std::move(why);
}

std::string Gossip::exclusion() const {
  if (refusals_.empty() || peers.any_member_linked()) return {};
  for (const NodeId& member : ledger_.members.ids()) {
    if (const auto refusal = refusals_.find(member); refusal != refusals_.end())
      return refusal->second;
  }
  return {};
}

std::string Gossip::actor_limit_warning() const {
  const std::size_t used = env_.index.vector().size(), limit = env_.options.gossip.actors;
  if (used < limit / 4 * 3) return {};
  return fmt::format(
      "this cluster has counted {} server starts, and its limit is {}; plan a new cluster", used,
      limit);
}

void Gossip::on(Peer& peer, Announce& announce) {
  announce.vector.merge(std::exchange(peer.pages, {})[VectorPage::Of::vector]);
  ++peer.announces;
  peers.set_state(peer, announce.ready, announce.role);
  peer.behind = announce.behind;
  peer.actor = announce.actor;
  receiver.learn(peer, announce.vector);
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

// True if the node's reported problem can be cleared, because neither this node nor a peer refuses
// records any more.
bool Gossip::is_in_agreement() const {
  if (problems.text("").empty() || !clock.problem().empty() || clock.refuses_any()) return false;
  return !peers.any([&](const Peer& peer) {
    return !peer.greeted || peer.vector.get(env_.options.actor) < ledger_.log.last_seq();
  });
}

void Gossip::tick() {
  const bool watermark_rose = collector.tick();
  if (clock.tick() || watermark_rose) {
    for (const auto& [node, peer] : peers) announcer.greet(peer);
  }
  if (env_.now.mono_ms >= announcer.next_tick_ms() && is_in_agreement()) problems.clear("");
  announcer.tick();
  receiver.tick();
  disposer.tick(announcer.role.fully_synced);
  roll_calls.tick();
}

std::uint64_t Gossip::next_tick_ms() const {
  return std::min({clock.next_tick_ms(), announcer.next_tick_ms(), receiver.next_tick_ms(),
                   disposer.next_tick_ms(), roll_calls.next_tick_ms()});
}

void Gossip::flush() {
  if (ledger_.log.pushed_seq() == ledger_.log.last_seq()) return;
  receiver.forks.remember_actor();
  announcer.on_advance(env_.options.actor);
  sender.push();
}

// Counts the log positions that `a` has and `b` lacks.
static std::uint64_t surplus(const VersionVector& a, const VersionVector& b) {
  std::uint64_t count = 0;
  const VersionVector above = a.beyond(b);
  for (const auto& [actor, seq] : above.entries()) count += seq - b.get(actor);
  return count;
}

static std::uint64_t sum_of(const VersionVector& vector) {
  std::uint64_t sum = 0;
  for (const auto& entry : vector.entries()) sum += entry.seq;
  return sum;
}

void Gossip::remember(const Peer& peer) {
  constexpr std::size_t kSmallVectorEntries = 1024;
  last_held_[peer.node] = {env_.now.mono_ms, sum_of(peer.vector),
                           peer.vector.beyond(env_.index.vector(), limits::page_entries)};
  if (peer.vector.size() <= kSmallVectorEntries) last_held_[peer.node].whole = peer.vector;
  if (last_held_.size() > limits::members)
    last_held_.erase(std::ranges::min_element(
        last_held_, {}, [](const auto& last) { return last.second.down_ms; }));
}

std::optional<std::uint64_t> Gossip::behind_of_absent(const NodeId& node) const {
  const auto last = last_held_.find(node);
  if (last == last_held_.end()) return std::nullopt;
  const VersionVector& own = env_.index.vector();
  const std::uint64_t shared = last->second.positions - surplus(last->second.leads, own);
  return sum_of(own) - std::min(sum_of(own), shared);
}

const VersionVector* Gossip::held_by(const NodeId& node) const {
  if (const Peer* peer = peers.greeted(node)) return &peer->vector;
  const auto last = last_held_.find(node);
  return last != last_held_.end() && last->second.whole ? &*last->second.whole : nullptr;
}

std::vector<PeerView> Gossip::views() const {
  std::vector<PeerView> views;
  const VersionVector& own = env_.index.vector();
  for (const auto& [node, peer] : peers)
    views.push_back({node, peer.name, peer.greeted, peer.ready, surplus(own, peer.vector),
                     surplus(peer.vector, own), peer.role});
  return views;
}

}  // namespace syncline::core
