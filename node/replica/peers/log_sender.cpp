#include "node/replica/peers/log_sender.h"

#include "node/replica/base/priority_of.h"
#include "node/replica/peers/rules_ahead.h"
#include "protocol/rule.h"

namespace syncline::core {

// Publishing does not slow down for a peer that has acknowledged nothing for this long.
constexpr std::uint64_t kMaxStallMs = 500;
constexpr std::size_t kFlightBytes = 1 << 20, kMaxFlights = 64;
constexpr std::size_t kLatestEntries = 64;
constexpr std::uint64_t kDeferNeedMs = 2'000;
// A deletion needs no download, so the peer begins all those of a reply in one step of its loop.
constexpr std::size_t kDeletionsPerReply = 256;

// Returns an upper bound of the item's encoded size.
static std::size_t wire_bytes(const Entries::Item& item) {
  const auto* conflict = std::get_if<Conflict>(&item.entry);
  const Record& record = conflict ? conflict->loser : std::get<Record>(item.entry);
  return 256 + record.path.size() + record.content.target.size() + record.content.metadata.size() +
         record.extensions.size() + record.context.entries().size() * 26 +
         (conflict ? 128 + conflict->extensions.size() : 0) +
         (item.attachment ? item.attachment->bytes.size() + 8 : 0);
}

void LogSender::push() {
  const ActorId& actor = env_.options.actor;
  std::uint64_t after = ledger_.log.pushed_seq();
  std::vector<Entries::Item> items = ledger_.log.take_unpushed();
  for (auto next = items.begin(); after < ledger_.log.last_seq();) {
    Entries entries{actor, after, ledger_.log.last_seq(), {}, {}, ledger_.guard.head(actor)};
    for (std::size_t bytes = 0; next != items.end() && bytes < kBatchBytes &&
                                entries.items.size() < limits::entries_per_message;
         ++next) {
      bytes += wire_bytes(*next);
      entries.items.push_back(std::move(*next));
    }
    if (next != items.end()) entries.upto = seq_of(entries.items.back());
    after = entries.upto;
    broadcast(std::move(entries));
  }
}

void LogSender::send_out_of_order(Peer& peer, const Entries::Item& item) {
  const auto [actor, seq] = std::get<Record>(item.entry).dot;
  env_.send(peer.node, Lane::small,
            Entries{actor, seq - 1, seq, {item}, {}, ledger_.guard.head(actor)});
}

// Sends the rules that the peer may not know (see rules_ahead.h), except those in the given part of
// the actor's log, which reach it in time anyway.
void LogSender::send_rules_ahead(Peer& peer, const std::vector<Record>& rules, const ActorId& actor,
                                 std::uint64_t after, std::uint64_t upto) {
  for (const Record& rule : rules) {
    const Dot& dot = rule.dot;
    const bool is_in_time = dot.actor == actor && after < dot.seq && dot.seq <= upto;
    if (is_in_time ||
        !is_rule_to_take_ahead(rule, peer.role.fully_synced, dot.actor != env_.options.actor))
      continue;
    if (RULE(rule_is_sent_ahead, !peer.vector.covers(dot) && env_.index.vector().covers(dot) &&
                                     !clock_.is_redating(dot.actor)))
      send_out_of_order(peer, {rule, std::nullopt});
  }
}

// Sends a fresh upload to a joining peer out of order, preceded by its parent directories. The peer
// might otherwise have to receive a million old records first. It gets the same records again when
// it reaches them in the logs.
void LogSender::send_ahead(Peer& peer, const Entries::Item& item) {
  const auto* upload = std::get_if<Record>(&item.entry);
  if (!upload || priority_of(*upload, env_.now.wall_ms) != Priority::awaited) return;
  Peer::Push& push = peer.push;
  const std::uint64_t second = env_.now.mono_ms / 1000;
  if (std::exchange(push.ahead_second, second) != second) push.ahead_bytes = 0;
  if (push.ahead_bytes >= kFlightBytes) return;
  const auto send = [&](const Entries::Item& early) {
    const auto [actor, seq] = std::get<Record>(early.entry).dot;
    if (seq <= peer.vector.get(actor) + limits::entries_per_message ||
        seq > env_.index.vector().get(actor))
      return;
    push.ahead_bytes += wire_bytes(early);
    send_out_of_order(peer, early);
  };
  const std::string& path = upload->path;
  for (auto slash = path.find('/'); slash != path.npos; slash = path.find('/', slash + 1)) {
    if (const auto directory = ledger_.get(upload->folder, path.substr(0, slash)).live)
      send({*directory, std::nullopt});
  }
  if (push.on) return;  // broadcast() sends the upload and its rules
  const Dot& dot = upload->dot;
  send_rules_ahead(peer, rules_covering(env_.index, {&item, 1}), dot.actor, dot.seq - 1, dot.seq);
  send(item);
}

// Calls send_ahead() for the latest entries, to cover the uploads from just before the peer
// connected.
void LogSender::send_latest_ahead(Peer& peer) {
  const std::uint64_t last = ledger_.log.pushed_seq();
  const std::uint64_t after = last - std::min<std::uint64_t>(last, kLatestEntries);
  for (LogEntry& entry : env_.index.log(env_.options.actor, after, kLatestEntries, kBatchBytes))
    send_ahead(peer, {std::move(entry.item), std::nullopt});
}

void LogSender::broadcast(Entries entries) {
  for (auto& [node, peer] : peers_) {
    if (!peer.greeted || peer.role.fully_synced) continue;
    for (const Entries::Item& item : entries.items) send_ahead(peer, item);
  }
  const auto takes_pushes = [](const Peer& peer) { return peer.greeted && peer.push.on; };
  if (!peers_.any(takes_pushes)) return;
  const std::uint64_t upto = entries.upto;
  for (const Entries::Item& item : entries.items) {
    const std::size_t cost = push_cost(item);
    if (cost == 0) continue;
    const Record& record = std::get<Record>(item.entry);
    window_.add(record.dot.seq, record.folder, record.path, cost);
  }
  const std::uint64_t after = entries.after;
  const std::vector<Record> rules = rules_covering(env_.index, entries.items);
  const SharedParts encoded = pack(encode_shared(Message(std::move(entries))));
  for (auto& [node, peer] : peers_) {
    if (!takes_pushes(peer)) continue;
    // Only a joining peer takes a push without having the earlier ones.
    send_rules_ahead(peer, rules, env_.options.actor, peer.role.fully_synced ? 0 : after, upto);
    env_.emit(Send{node, Lane::small, encoded, false});
    peer.told.own_seq = std::max(peer.told.own_seq, upto);
    auto& flights = peer.push.flights;
    if (flights.empty()) peer.push.progress_ms = peer.push.acknowledged_ms = env_.now.mono_ms;
    if (flights.empty() || (flights.back().bytes >= kFlightBytes && flights.size() < kMaxFlights))
      flights.emplace_back();
    flights.back() = {upto, flights.back().bytes + size_of(encoded)};
    peer.push.flight_bytes += size_of(encoded);
  }
}

void LogSender::on_acknowledged(Peer& peer) {
  Peer::Push& push = peer.push;
  const std::uint64_t held = peer.vector.get(env_.options.actor);
  if (std::exchange(push.acknowledged_seq, held) < held) push.acknowledged_ms = env_.now.mono_ms;
  for (; !push.flights.empty() && push.flights.front().upto <= held; push.flights.pop_front()) {
    push.flight_bytes -= push.flights.front().bytes;
    push.progress_ms = env_.now.mono_ms;
  }
  if (push.on || ledger_.log.last_seq() == 0 || held < ledger_.log.pushed_seq()) return;
  push.on = true;
  push.from_seq = ledger_.log.pushed_seq();
}

void LogSender::slide_window() {
  window_.set_least_flight_bytes(least_flight_bytes());
  const Peer* const peer = pace_setter_.choose(window_);
  if (!peer) return window_.release(ledger_.log.last_seq(), env_.now.mono_ms, 0);
  window_.release(peer->vector.get(env_.options.actor), env_.now.mono_ms,
                  peer->rtt_ms == Peer::kRttUnknown ? 0 : peer->rtt_ms);
}

std::uint64_t LogSender::unconfirmed_versions() const {
  std::uint64_t held_by_all = ledger_.log.last_seq();
  for (const auto& [node, peer] : peers_) {
    if (peer.greeted && peer.push.on)
      held_by_all = std::min(held_by_all, peer.vector.get(env_.options.actor));
  }
  return ledger_.log.last_seq() - held_by_all;
}

// Returns the unacknowledged bytes of the peer that has the fewest, or 0 if a peer has stalled.
std::size_t LogSender::least_flight_bytes() const {
  std::optional<std::size_t> least;
  for (const auto& [node, peer] : peers_) {
    if (!peer.greeted || !peer.push.on) continue;
    if (env_.now.mono_ms >= peer.push.progress_ms + kMaxStallMs) return 0;
    least = std::min(least.value_or(SIZE_MAX), peer.push.flight_bytes);
  }
  return least.value_or(0);
}

// True if the request needs no entries in reply, because they have already been pushed. A peer that
// repeats the request for kDeferNeedMs gets them after all, because it discards a push that
// overtakes our Hello, the opening message of a connection.
bool LogSender::is_being_pushed(Peer& peer, const Need::Item& need) {
  Peer::Push& push = peer.push;
  if (need.actor != env_.options.actor || !push.on || need.after < push.from_seq) return false;
  if (std::exchange(push.deferred_seq, need.after) != need.after)
    push.deferred_until_ms = env_.now.mono_ms + kDeferNeedMs;
  return env_.now.mono_ms < push.deferred_until_ms;
}

// For a reply that leaves out overwritten entries, lists the logs that may contain the overwriting
// versions: all logs in which the peer is behind. A new node is behind in all n logs, and listing
// them in each of n replies would cost O(n²). So a long list is sent once, in Announce messages
// (updates of our version vector), and the replies refer to those.
void LogSender::add_needs(Peer& peer, Entries& reply) {
  const std::size_t few = env_.options.gossip.few_logs;
  VersionVector lacking = env_.index.vector().beyond(peer.vector, few + 1);
  if (lacking.size() > few) {
    if (peer.told.news.size() + peer.told.digested.size() > few) announcer_.announce(peer, true);
    reply.needs_announced = peer.told.announces;
    lacking = announcer_.untold(peer, true).beyond(peer.vector);
  }
  for (const auto& [actor, seq] : lacking.entries()) {
    if (actor != reply.actor) reply.needs.raise(actor, seq);
  }
}

void LogSender::answer(Peer& peer, const Need::Item& need) {
  const std::uint64_t held = env_.index.vector().get(need.actor);
  if (is_being_pushed(peer, need) || held <= need.after || clock_.is_redating(need.actor))
    return env_.send(peer.node, Lane::small, Entries{need.actor, need.after, need.after, {}, {}});
  ledger_.log.sign_deferred();
  Entries reply{need.actor, need.after, held, {}, {}, ledger_.guard.head(need.actor)};
  std::size_t bytes = 0, deletions = 0;
  for (LogEntry& entry :
       env_.index.log(need.actor, need.after, limits::entries_per_message, kBatchBytes)) {
    // The index may have entries that our version vector does not cover yet (see ProvisionalLogs).
    // Do not send those.
    if (entry.seq > held || bytes > kBatchBytes) break;
    const auto* record = std::get_if<Record>(&entry.item);
    deletions += record && record->content.kind == Kind::deleted;
    // A joining peer has none of the deleted files.
    if (RULE(deletions_are_sent_in_slices,
             deletions > kDeletionsPerReply && peer.role.fully_synced))
      break;
    reply.items.push_back({std::move(entry.item), std::nullopt});
    reply.upto = entry.seq;
    bytes += wire_bytes(reply.items.back());
  }
  if (reply.items.size() < reply.upto - reply.after && peer.vector.get(need.actor) < reply.upto)
    add_needs(peer, reply);
  const bool took_pushes = peer.push.on;
  // Resume pushing once a reply reaches the end of our log. The send queue keeps messages in order,
  // so the pushes arrive after that reply. If they began earlier, the peer would see a gap and drop
  // them.
  if (need.actor == env_.options.actor) {
    peer.push.on = reply.upto == held;
    peer.push.from_seq = need.after;
  }
  send_rules_ahead(peer, rules_covering(env_.index, reply.items), need.actor, 0, reply.upto);
  env_.send(peer.node, Lane::small, reply);
  if (took_pushes && !peer.push.on && !peer.role.fully_synced) send_latest_ahead(peer);
}

}  // namespace syncline::core
