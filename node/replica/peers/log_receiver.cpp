#include "node/replica/peers/log_receiver.h"

#include <fmt/format.h>

#include "node/replica/peers/disposer.h"
#include "node/replica/peers/rules_ahead.h"
#include "protocol/rule.h"

namespace syncline::core {

// How long missing entries get to arrive by a push before they are requested.
constexpr std::uint64_t kGapMs = 250;
// The same delay for a request to a third node while the writer of the entries is connected.
constexpr std::uint64_t kRelayedGapMs = 2'000;
constexpr std::size_t kRequestsPerFewLogs = 4;

static bool is_empty_range(const Entries& entries) {
  return entries.items.empty() && entries.upto == entries.after;
}

void LogReceiver::learn(Peer& peer, const VersionVector& positions) {
  // Only a hostile peer exceeds this limit, which keeps it from using up our memory.
  const bool is_full = peer.vector.size() > limits::vector_entries;
  if (!is_full) peer.vector.merge(positions);
  const VersionVector leads = positions.within(peer.vector).beyond(env_.index.vector());
  for (const auto& lead : leads.entries()) peer.leads.insert(peer.leads.end(), lead.actor);
  any_leads_ |= !leads.empty();
}

void LogReceiver::on_greeted(Peer& peer) {
  stale_.on_greeted(peer);
  // Ask for our own log first, because this machine may have been reverted to a snapshot and used
  // sequence numbers twice (see Forks), which changes how the other logs must be merged.
  forks.on_greeted(peer);
  fill_gaps(peer, true);
}

void LogReceiver::fill_gaps(Peer& peer, bool at_once) {
  Peer::Pull& pull = peer.pull;
  if (!pull.throttle.allows(env_, peer.leads.size())) return;
  std::erase_if(pull.asked, [&](const auto& asked) {
    return env_.now.mono_ms >= asked.second + kRequestTimeoutMs;
  });
  // Refill the queue only when it is empty, so that every log is requested once before any is
  // requested twice.
  const bool queues = pull.waiting.empty();
  std::erase_if(peer.leads, [&](const ActorId& actor) {
    return env_.index.vector().get(actor) >= peer.vector.get(actor);
  });
  for (const ActorId& actor : peer.leads) {
    if (clock_.refuses(actor)) continue;
    const std::uint64_t since_ms = gap_since_ms_.try_emplace(actor, env_.now.mono_ms).first->second;
    if (provisional_.keep_waiting(actor, peer.vector.get(actor))) continue;
    const bool lost = pull.lost_pushes == actor;
    if (lost) pull.lost_pushes = {};
    if (!at_once && !lost && env_.now.mono_ms < since_ms + timeout_ms(peer, actor)) continue;
    if (actor == peer.actor || (queues && has_capacity(peer)))
      request(peer.node, actor);
    else if (queues)
      pull.waiting.push_back(actor);
  }
  ask_waiting(peer);
}

// True if the peer may be sent another request. The number is limited because a peer drops the
// answers that do not fit into its send queue.
bool LogReceiver::has_capacity(const Peer& peer) const {
  return peer.pull.asked.size() < kRequestsPerFewLogs * env_.options.gossip.few_logs;
}

void LogReceiver::ask_waiting(Peer& peer) {
  for (auto& waiting = peer.pull.waiting; !waiting.empty() && has_capacity(peer);
       waiting.pop_front()) {
    const ActorId& actor = waiting.front();
    if (provisional_.taken_upto(actor) < peer.vector.get(actor)) request(peer.node, actor);
  }
}

std::uint64_t LogReceiver::timeout_ms(const Peer& peer, const ActorId& actor) const {
  const auto is_writer = [&](const Peer& other) { return other.actor == actor; };
  return !is_writer(peer) && peers_.any(is_writer) ? kRelayedGapMs : kGapMs;
}

void LogReceiver::request(const NodeId& peer, const ActorId& actor) {
  const auto it = requests_.find(actor);
  if (it != requests_.end() && env_.now.mono_ms < it->second.sent_ms + kRequestTimeoutMs) return;
  const std::uint64_t after = provisional_.taken_upto(actor);
  requests_[actor] = {peer, after, env_.now.mono_ms};
  if (Peer* asked = peers_.find(peer)) asked->pull.asked[actor] = env_.now.mono_ms;
  env_.send(peer, Lane::control, Need{{{actor, after}}});
}

// Returns whether the message answers our request, which is then over.
bool LogReceiver::take_request(const NodeId& peer, const Entries& reply) {
  const auto it = requests_.find(reply.actor);
  if (it == requests_.end() || it->second.peer != peer ||
      (!is_empty_range(reply) && it->second.after != reply.after))
    return false;
  requests_.erase(it);
  return true;
}

void LogReceiver::on_entries(Peer& peer, Entries& entries) {
  peer.pull.asked.erase(entries.actor);
  take_entries(peer, entries);
  ask_waiting(peer);
}

void LogReceiver::take_entries(Peer& peer, Entries& entries) {
  LogGuard& guard = ledger_.guard;
  const auto forged = guard.check(peer.node, entries);
  if (!forged || *forged > 0)
    problems_.report(
        "",
        fmt::format("{} (id {:.16}) sent {}; they were ignored, see SECURITY.md", peer.name,
                    to_hex(peer.node),
                    forged ? "changes that their writer has not signed" : forged.error().message),
        ProblemKind::refused_changes);
  if (!forged) return;
  const ActorId& actor = entries.actor;
  const bool is_reply = take_request(peer.node, entries);
  if (!stale_.empty() && !is_empty_range(entries) && idle() && peers_.all_members_linked())
    stale_.on_entries(peer, entries);
  forks.on_entries(peer, entries, is_caught_up());
  if (actor == env_.options.actor) return;
  if (is_empty_range(entries)) {
    if (!is_reply) peer.pull.lost_pushes = actor;
    if (is_reply && gap_since_ms_.contains(actor)) gap_since_ms_[actor] = env_.now.mono_ms;
    return;
  }
  // The reply refers to an Announce (an update of the peer's version vector) that has not arrived
  // yet, because the two use different send queues. Drop the reply and ask again.
  if (entries.needs_announced > peer.announces)
    return is_reply ? request(peer.node, actor) : void();
  VersionVector position;
  position.raise(actor, entries.upto);
  learn(peer, position);
  const std::uint64_t taken = provisional_.taken_upto(actor);
  const std::uint64_t above = guard.merge_above(peer.node, entries, taken);
  if (entries.upto <= above) return;
  const bool gap = entries.after > taken;
  // If the writer's push leaves a gap, ask the writer itself, even if another peer has been asked
  // already. Otherwise the writer would assume that the push, which is dropped here, is still in
  // flight, and would defer our next request for two seconds.
  const bool asked_elsewhere = requests_.contains(actor) && requests_[actor].peer != peer.node;
  if (gap && actor == peer.actor && asked_elsewhere) requests_.erase(actor);
  if (gap) {
    take_ahead(peer, entries);
    return fill_gaps(peer, true);
  }
  if (!clock_.admit(peer, entries)) {
    gap_since_ms_.erase(actor);
    requests_.erase(actor);
    return;
  }
  for (Entries::Item& item : entries.items) {
    if (seq_of(item) <= above) continue;
    // The writer of a log that another peer has relayed sends its entries a second time. It may
    // have been away for so long that they include sessions which have ended and are forgotten
    // here.
    const Record* record = std::get_if<Record>(&item.entry);
    if (RULE(confirmed_log_revives_no_session,
             seq_of(item) <= taken && record && may_be_disposed(env_, *record) &&
                 !exists(ledger_.get(record->folder, record->path))))
      continue;
    ledger_.accept(std::move(item), peer.node);
  }
  guard.merged(peer.node, entries, taken);
  if (entries.upto <= taken) return;
  advance(provisional_.add(peer, entries));
  if (is_reply && peer.vector.get(actor) > entries.upto) request(peer.node, actor);
}

// Merges fresh uploads that a peer sends out of order while this node is joining (see
// LogSender::send_ahead()), if their paths are unknown, and rules (see rules_ahead.h). The version
// vector stays as it is, because the entries before these are still missing.
void LogReceiver::take_ahead(Peer& peer, Entries& entries) {
  const bool is_fully_synced = announcer_.role.fully_synced;
  const bool takes_uploads =
      !is_fully_synced &&
      entries.after >= provisional_.taken_upto(entries.actor) + limits::entries_per_message;
  const auto is_taken = [&](const Entries::Item& item) {
    const auto* record = std::get_if<Record>(&item.entry);
    if (!record || record->folder == kClusterFolder) return false;
    return (is_rule_to_take_ahead(*record, is_fully_synced, entries.actor != peer.actor) &&
            !is_expected_revival(env_.index, *record)) ||
           (takes_uploads && record->content.kind != Kind::deleted &&
            !env_.index.peek(record->folder, record->path));
  };
  if (std::ranges::none_of(entries.items, is_taken) || !clock_.admit(peer, entries)) return;
  early.add(entries.actor);
  for (Entries::Item& item : entries.items) {
    if (is_taken(item)) ledger_.accept(std::move(item), peer.node);
  }
}

void LogReceiver::advance(const VersionVector& positions) {
  ledger_.advance(positions);
  for (const auto& [actor, seq] : positions.entries()) {
    gap_since_ms_.erase(actor);
    announcer_.on_advance(actor);
    for (auto& [node, peer] : peers_) {
      if (peer.vector.get(actor) <= seq) peer.leads.erase(actor);
    }
  }
}

// Stops waiting for the entries that only this peer had. They may never arrive, because the peer
// may have lost them in a power loss.
void LogReceiver::on_link_down(const NodeId& node) {
  provisional_.on_link_down(node);
  forks.on_link_down(node);
  std::erase_if(requests_, [&](const auto& request) { return request.second.peer == node; });
  std::erase_if(gap_since_ms_, [&](const auto& gap) { return !peers_.has_more_of(gap.first); });
}

void LogReceiver::confirm_logs_of(const NodeId& node) {
  const Peer* peer = peers_.greeted(node);
  if (const auto need =
          ledger_.guard.take_due(node, peer ? &peer->vector : nullptr, env_.now.mono_ms))
    env_.send(node, Lane::control, *need);
}

void LogReceiver::tick() {
  if (std::exchange(any_leads_, false)) {
    for (auto& [node, peer] : peers_) {
      fill_gaps(peer, false);
      any_leads_ |= !peer.leads.empty();
    }
  }
  advance(provisional_.tick());
  // After this machine was reverted to a snapshot, a peer can be ahead in our own log. That gap
  // closes through our own writes, which do not pass through advance().
  const ActorId& own = env_.options.actor;
  if (gap_since_ms_.contains(own) && !peers_.has_more_of(own)) gap_since_ms_.erase(own);
  forks.tick(is_caught_up());
  if (!stale_.empty() && peers_.all_members_linked()) stale_.tick();
  for (const NodeId& member : ledger_.members.ids()) confirm_logs_of(member);
  // A peer is not in the list of members until its membership record has arrived.
  for (const auto& [node, peer] : peers_) confirm_logs_of(node);
}

std::uint64_t LogReceiver::next_tick_ms() const {
  return gap_since_ms_.empty() && provisional_.empty() ? kNever : env_.ticked_ms + kGapMs;
}

bool LogReceiver::idle() const {
  return is_caught_up() && !peers_.any([&](const Peer& peer) {
    return peer.greeted && !ledger_.guard.is_confirmed(peer.node, peer.vector);
  });
}

}  // namespace syncline::core
