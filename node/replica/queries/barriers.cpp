#include "node/replica/queries/barriers.h"

#include <fmt/format.h>

#include "protocol/rule.h"

namespace syncline::core {

constexpr std::uint64_t kBarrierCheckMs = 50;  // peers and changes become overdue without an event
// A hook gives its first question one second, and takes silence for a dead node. An uploader loses
// nothing by asking again, so it is told early. That leaves the rest of the second to a busy loop.
constexpr std::uint64_t kAskAgainMs = 250;

using BarrierOutcome = BarrierResult::Outcome;

std::uint64_t Barriers::Barrier::deadline_ms() const {
  if (role != ClientRole::uploader) return started_ms + limits::barrier_short_ms;
  return started_ms + (visit.may_wait_long ? limits::barrier_long_ms : kAskAgainMs);
}

std::optional<NodeId> Barriers::peer_without_barriers() const {
  for (const auto& [node, peer] : gossip_.peers) {
    if (peer.greeted && peer.protocol_version < kBarrierProtocolVersion) return node;
  }
  return std::nullopt;
}

std::string Barriers::name_of(const NodeId& node) const {
  if (const Peer* peer = gossip_.peers.greeted(node)) return peer->name;
  const std::string name = members_.name_of(node);
  return name.empty() ? "another server" : name;
}

std::uint64_t Barriers::start(const Visit& visit) {
  const std::uint64_t id = ++last_id_;
  const ClientRole role =
      visit.kind == Visit::Kind::upload ? ClientRole::uploader : clients_.role_of(visit.client);
  Barrier barrier{visit, role, env_.now.mono_ms};
  const auto waiting = waiting_by_client_.find(visit.client);
  if (const auto old = peer_without_barriers()) {
    env_.emit(BarrierOver{id, {BarrierOutcome::off, name_of(*old) + " runs an older release"}});
  } else if (barriers_.size() >= limits::barriers ||
             (waiting != waiting_by_client_.end() &&
              waiting->second >= limits::barriers_per_client)) {
    const auto outcome = barrier.may_be_refused() ? BarrierOutcome::refused : BarrierOutcome::stale;
    env_.emit(BarrierOver{id, {outcome, "too many requests are waiting"}});
  } else {
    for (const auto& [node, peer] : gossip_.peers) {
      if (peer.greeted) ask(id, barrier, node);
    }
    clients_.note(visit.client, visit.kind, env_.options.self);
    ++waiting_by_client_[visit.client];
    barriers_.emplace(id, std::move(barrier));
  }
  return id;
}

void Barriers::ask(std::uint64_t id, Barrier& barrier, const NodeId& peer) {
  const Visit& visit = barrier.visit;
  const bool uploaded_there = clients_.role_on(visit.client, peer) == ClientRole::uploader;
  const PositionQuery query{0, visit.client, visit.kind, barrier.role, uploaded_there};
  barrier.peers[peer].request =
      gossip_.requests.ask(peer, query, kNever, [this, id, peer](const auto& reply) {
        if (reply) on_reply(id, *gossip_.peers.find(peer), *reply);
      });
  states_[peer].owing_since_ms.try_emplace(barrier.role, env_.now.mono_ms);
}

void Barriers::on_reply(std::uint64_t id, const Peer& peer, const PositionReply& reply) {
  // The records of a peer with a wrong clock are refused, so its position would never arrive.
  const bool is_refused = gossip_.clock.refuses(reply.position.actor);
  const bool vouches = reply.coverage != Coverage::none && !is_refused;
  const Dot position = is_refused ? Dot{} : reply.position;
  PeerState& state = states_[peer.node];
  if (!state.owed) state.owed = position;
  if (vouches) state.vouched_ms = env_.now.mono_ms;
  if (peer.ready) state.is_handing_over = false;

  const auto found = barriers_.find(id);
  if (found == barriers_.end() || !found->second.peers.contains(peer.node)) return;
  Barrier& barrier = found->second;
  Asked& asked = barrier.peers[peer.node];
  asked.position = position;
  asked.vouches = vouches;
  asked.since_power_loss_ms = reply.since_power_loss_ms;
  if (reply.coverage == Coverage::partial)
    barrier.breach = peer.name + " has not read all of its changes yet";
  for (const auto& [server, age_ms] : reply.uploads) {
    clients_.note(barrier.visit.client, Visit::Kind::upload, server, age_ms);
    barrier.role = ClientRole::uploader;
  }
}

void Barriers::keep_late_requests(Barrier& barrier) {
  for (auto& [node, asked] : barrier.peers) {
    if (!asked.request.is_open()) continue;
    std::deque<Request>& late = states_[node].late;
    while (!late.empty() && (!late.front().is_open() || late.size() >= limits::barriers))
      late.pop_front();
    late.push_back(std::move(asked.request));
  }
}

void Barriers::on_handover(const Peer& peer) { states_[peer.node].is_handing_over = true; }

void Barriers::on_link_down(const NodeId& node) {
  const Peer* peer = gossip_.peers.greeted(node);
  if (!peer) return;
  const std::uint64_t now_ms = env_.now.mono_ms;
  std::erase_if(states_, [&](const auto& state) {
    return state.second.vouched_ms + kUploaderMs < now_ms && !gossip_.peers.greeted(state.first);
  });
  const bool has_handed_over = states_[node].is_handing_over && !peer->ready;
  PeerState lost{.vouched_ms = states_[node].vouched_ms};
  if (!peer->standing.halted) lost.vouched_ms = now_ms;
  if (has_handed_over) lost.vouched_ms = now_ms + kUploadInDoubtMs;
  for (auto& [id, tree] : trees_) {
    if (!has_handed_over && tree.changes().awaits_bytes_from(node)) lost.vouched_ms = 0;
  }
  lost.lost_ms = lost.vouched_ms;
  states_[node] = std::move(lost);
  for (auto& [id, barrier] : barriers_) {
    if (barrier.peers.erase(node) > 0) barrier.doubt = "the link to " + peer->name + " has ended";
  }
}

// Returns why this node cannot know what the other servers have, or "".
std::string Barriers::own_problem() const {
  using State = Readiness::State;
  const Readiness& readiness = health_.readiness();
  const bool is_in_touch =
      readiness.takes_readers() || readiness.state == State::drained ||
      (readiness.state == State::catching_up && gossip_.announcer.standing.fully_synced);
  if (is_in_touch || !members_.may_be_latecomer()) return {};
  return "this server is not ready: " + readiness.reason;
}

// Returns until when the upload's server is known to have published what was written there.
std::uint64_t Barriers::safe_until_ms(const Barrier& barrier,
                                      const RecentClients::Upload& upload) const {
  const auto is_before = [&](std::optional<std::uint64_t> since_power_loss_ms) {
    return since_power_loss_ms && upload.age_ms > *since_power_loss_ms;
  };
  if (upload.server == env_.options.self) return is_before(env_.since_power_loss_ms()) ? 0 : kNever;
  const auto state = states_.find(upload.server);
  if (state == states_.end()) return 0;
  const auto asked = barrier.peers.find(upload.server);
  if (asked == barrier.peers.end() || !asked->second.vouches) return state->second.vouched_ms;
  return is_before(asked->second.since_power_loss_ms) ? state->second.lost_ms : kNever;
}

// Returns why the client's last chunk may be missing for good, or "". Appending the next chunk here
// would make the file short, and nobody would notice.
std::string Barriers::lost_upload(const Barrier& barrier) const {
  if (barrier.role != ClientRole::uploader) return {};
  for (const RecentClients::Upload& upload : clients_.uploads_of(barrier.visit.client)) {
    const std::uint64_t safe_ms = safe_until_ms(barrier, upload);
    if (safe_ms == kNever) continue;
    if (safe_ms == 0 || safe_ms + upload.age_ms < env_.now.mono_ms + kUploadInDoubtMs)
      return name_of(upload.server) + " failed right after it took an upload of this client";
  }
  return {};
}

std::string Barriers::describe(const NodeId& node, const Asked& asked) const {
  if (!asked.position) return name_of(node) + " does not answer in time";
  return "the latest changes of " + name_of(node) + " have not arrived yet";
}

bool Barriers::holds(const Dot& position) const {
  return position.seq == 0 || env_.index.vector().covers(position);
}

// A healthy peer answers an uploader only when it has read a whole video. Readers must not take
// that for a hang, and go on without their sessions.
std::uint64_t Barriers::awaited_since_ms(const Barrier& barrier, const NodeId& peer) const {
  std::uint64_t since_ms = barrier.started_ms;
  for (const auto& [role, owing_since_ms] : states_.at(peer).owing_since_ms) {
    if (!RULE(long_query_is_no_hang, role > barrier.role))
      since_ms = std::min(since_ms, owing_since_ms);
  }
  return since_ms;
}

// Returns a peer that the barrier still waits for. One that hangs costs the site one pause: after
// that, only the clients whose uploads it has taken wait for it.
std::optional<NodeId> Barriers::advance_peers(Barrier& barrier) {
  const std::uint64_t patience_ms =
      barrier.role == ClientRole::uploader ? kRequestTimeoutMs : limits::barrier_short_ms;
  std::optional<NodeId> awaited;
  for (auto& [node, asked] : barrier.peers) {
    if (!asked.is_awaited) continue;
    const bool took_upload = barrier.role == ClientRole::uploader &&
                             clients_.role_on(barrier.visit.client, node) == ClientRole::uploader;
    // The position is of the peer's present run. The chunk may be in the log of the run before.
    const bool lacks_old_logs = took_upload && asked.vouches &&
                                !gossip_.peers.has_caught_up_with(*gossip_.peers.greeted(node));
    const std::uint64_t since_ms = awaited_since_ms(barrier, node);
    if (asked.position && holds(*asked.position) && !lacks_old_logs) {
      asked.is_awaited = false;
    } else if (!took_upload && env_.now.mono_ms >= since_ms + patience_ms) {
      asked.is_awaited = false;
      barrier.doubt = describe(node, asked);
    } else {
      awaited = node;
    }
  }
  return awaited;
}

// Returns the worst obstacle, and its tree if there is one.
std::pair<Obstacle, Tree*> Barriers::advance_disk(Barrier& barrier) {
  if (!barrier.upto) barrier.upto = env_.last_change;
  std::pair<Obstacle, Tree*> worst{};
  for (auto& [id, tree] : trees_) {
    const Obstacle found = tree.changes().unapplied(barrier.role, *barrier.upto);
    if (found.kind > worst.first.kind && !tree.folder().stopped()) worst = {found, &tree};
  }
  return worst;
}

BarrierResult Barriers::time_out(const Barrier& barrier, std::string reason) const {
  if (barrier.role == ClientRole::uploader && !barrier.visit.may_wait_long)
    return {BarrierOutcome::ask_again, std::move(reason)};
  return {barrier.may_be_refused() ? BarrierOutcome::refused : BarrierOutcome::stale,
          std::move(reason)};
}

static std::string describe_file(const Obstacle& obstacle, Tree& tree) {
  if (obstacle.path.empty()) return "many files are still on their way to this server";
  const std::string path(obstacle.path);
  return fmt::format("{} is not here yet: {}", path, text_of(tree.explain(path).reason).text);
}

// Returns nullopt while the barrier has to wait.
std::optional<BarrierResult> Barriers::advance(Barrier& barrier) {
  if (barrier.breach.empty()) barrier.breach = own_problem();
  if (barrier.breach.empty()) barrier.breach = lost_upload(barrier);
  if (!barrier.breach.empty() && barrier.may_be_refused())
    return BarrierResult{BarrierOutcome::refused, barrier.breach};
  const bool is_late = env_.now.mono_ms >= barrier.deadline_ms();
  if (const auto peer = advance_peers(barrier)) {
    if (!is_late) return std::nullopt;
    return time_out(barrier, describe(*peer, barrier.peers.at(*peer)));
  }
  const auto [obstacle, tree] = advance_disk(barrier);
  if (obstacle.kind == Obstacle::Kind::awaited)
    return is_late ? std::optional(time_out(barrier, describe_file(obstacle, *tree)))
                   : std::nullopt;
  if (obstacle.kind == Obstacle::Kind::overdue)
    return BarrierResult{BarrierOutcome::stale, describe_file(obstacle, *tree)};
  const std::string& reason = barrier.breach.empty() ? barrier.doubt : barrier.breach;
  return BarrierResult{reason.empty() ? BarrierOutcome::current : BarrierOutcome::stale, reason};
}

void Barriers::tick() {
  for (auto& [id, tree] : trees_) {
    if (barriers_.empty() || tree.folder().stopped()) continue;
    for (std::string& path : tree.changes().take_failed_paths())
      lookups_.ask_disk({id, std::move(path)}, 0);
  }
  for (auto& [node, state] : states_) {
    if (!state.owed || !holds(*state.owed)) continue;
    state.owed.reset();
    state.owing_since_ms.clear();
  }
  for (auto at = barriers_.begin(); at != barriers_.end();) {
    auto result = advance(at->second);
    if (!result) {
      ++at;
      continue;
    }
    env_.emit(BarrierOver{at->first, *std::move(result)});
    const auto waiting = waiting_by_client_.find(at->second.visit.client);
    if (--waiting->second == 0) waiting_by_client_.erase(waiting);
    keep_late_requests(at->second);
    at = barriers_.erase(at);
  }
}

std::uint64_t Barriers::next_tick_ms() const {
  std::uint64_t due = barriers_.empty() ? kNever : env_.ticked_ms + kBarrierCheckMs;
  for (const auto& [id, barrier] : barriers_) due = std::min(due, barrier.deadline_ms());
  return due;
}

}  // namespace syncline::core
