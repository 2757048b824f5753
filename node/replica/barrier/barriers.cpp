// A barrier delays a client's request until this disk has the files that the client wrote on other
// servers. It asks those servers for their *position*, the end of their log, and waits for that.
#include "node/replica/barrier/barriers.h"

#include <fmt/format.h>

#include "protocol/check.h"
#include "protocol/rule.h"

namespace syncline::core {

// How often waiting barriers are polled, because no event reports that a peer or a change is
// overdue.
constexpr std::uint64_t kBarrierCheckMs = 50;
// How soon an uploader's first barrier is answered with "ask again". The code in the web server
// that requests barriers waits one second for that answer, and then assumes that the node is dead.
// Asking again costs an uploader nothing, so we answer early and keep the rest of the second as a
// margin for a busy event loop.
constexpr std::chrono::milliseconds kAskAgain{250};

using BarrierOutcome = BarrierResult::Outcome;

void Barriers::Barrier::raise_role(ClientRole other) {
  role = std::max(role.value_or(other), other);
  is_uploader |= other == ClientRole::uploader;
}

std::uint64_t Barriers::Barrier::deadline_ms() const {
  if (!is_uploader) return started_ms() + to_ms(limits::barrier_short);
  return started_ms() + to_ms(visit.may_wait_long ? limits::barrier_long : kAskAgain);
}

std::string Barriers::name_of(const NodeId& node) const {
  if (const Peer* peer = gossip_.peers.greeted(node)) return peer->name;
  const std::string name = members_.name_of(node);
  return name.empty() ? "another server" : name;
}

std::vector<Barriers::Upload> Barriers::uploads_elsewhere(std::uint64_t client) const {
  std::vector<Upload> uploads = clients_.uploads_of(client);
  std::erase_if(uploads, [this](const Upload& upload) {
    return upload.server == env_.options.self || !others_.matters(upload);
  });
  return uploads;
}

bool Barriers::took_upload(std::uint64_t client, const NodeId& server) const {
  return std::ranges::count(uploads_elsewhere(client), server, &Upload::server) > 0;
}

// Returns true if the client may have written files on that peer. This is the only place that
// decides which peers a request waits for.
bool Barriers::must_ask(std::uint64_t client, const Peer& peer) const {
  if (!peer.greeted) return false;
  if (took_upload(client, peer.node)) return true;
  if (!others_.may_have_visitors(peer)) return false;
  const RecentClients::Tracking* tracking = clients_.tracking(client);
  if (!tracking || tracking->silent.contains(peer.node)) return true;
  // The peer has connected since the client's last barrier. It could not report the client's
  // requests while it was disconnected.
  if (RULE(new_link_is_asked, tracking->link < others_.link_of(peer))) return true;
  return clients_.role_on(client, peer.node).has_value();
}

// Tells all peers that the client is uploading here, and waits for no answer. If this server then
// dies with a chunk of the upload, the peers know that they must refuse the client's next chunk.
void Barriers::tell_upload(const Visit& visit) {
  if (visit.kind != Visit::Kind::upload || !clients_.take_upload_notice(visit.client)) return;
  for (const auto& [node, peer] : gossip_.peers) {
    if (peer.greeted) env_.send(node, Lane::control, UploadNotice{visit.client});
  }
}

bool Barriers::pass_staying_client(const Visit& visit) {
  if (!gossip_.announcer.role.takes_visitors || !clients_.tracking(visit.client)) return false;
  if (!uploads_elsewhere(visit.client).empty()) return false;
  if (gossip_.peers.any([&](const Peer& peer) { return must_ask(visit.client, peer); }))
    return false;
  own_.on_visit(visit.kind);
  clients_.note(visit.client, visit.kind, env_.options.self);
  clients_.track(visit.client, {env_.now.mono_ms, others_.last_link()});
  tell_upload(visit);
  return true;
}

bool Barriers::is_full(std::uint64_t client) const {
  const auto waiting = waiting_by_client_.find(client);
  return barriers_.size() >= limits::barriers ||
         (waiting != waiting_by_client_.end() && waiting->second >= limits::barriers_per_client);
}

std::uint64_t Barriers::start(const Visit& visit) {
  const std::uint64_t id = ++last_id_;
  if (pass_staying_client(visit)) {
    env_.emit(BarrierOver{id, {}});
    return id;
  }
  own_.on_visit(visit.kind);
  clients_.note(visit.client, visit.kind, env_.options.self);
  tell_upload(visit);
  Barrier barrier{
      .visit = visit,
      .tracking = {env_.now.mono_ms, others_.last_link()},
      .is_new = !clients_.tracking(visit.client),
      .is_uploader = clients_.role_on(visit.client, env_.options.self) == ClientRole::uploader};
  if (!uploads_elsewhere(visit.client).empty()) barrier.raise_role(ClientRole::uploader);
  if (is_full(visit.client)) {
    const auto outcome = barrier.may_be_refused() ? BarrierOutcome::refused : BarrierOutcome::stale;
    env_.emit(BarrierOver{id, {outcome, "too many requests are waiting"}});
  } else {
    for (const auto& [node, peer] : gossip_.peers) {
      if (must_ask(visit.client, peer)) ask(id, barrier, peer);
    }
    ++waiting_by_client_[visit.client];
    barriers_.emplace(id, std::move(barrier));
    CHECK(barriers_.size() <= limits::barriers);
    CHECK(waiting_by_client_.size() <= barriers_.size());  // only clients that wait are listed
  }
  return id;
}

void Barriers::ask(std::uint64_t id, Barrier& barrier, const Peer& peer) {
  CHECK(peer.greeted);
  const Visit& visit = barrier.visit;
  const NodeId node = peer.node;
  const ClientRole role = barrier.is_uploader ? ClientRole::uploader : ClientRole::reader;
  const PositionQuery query{0, visit.client, visit.kind, role, took_upload(visit.client, node)};
  barrier.peers[node].request =
      gossip_.requests.ask(node, query, kNever, [this, id, node](const auto& reply) {
        if (reply) on_reply(id, *gossip_.peers.find(node), *reply);
      });
  PeerWait& peer_wait = peer_waits_[node];
  peer_wait.any_query_since_ms = std::min(peer_wait.any_query_since_ms, env_.now.mono_ms);
  // A healthy peer may take long to answer an uploader, because it first has to read a whole video.
  // That time must not count towards the timeout of other clients, or they would stop waiting for
  // the peer and miss their session files.
  if (!RULE(long_query_is_no_hang, barrier.is_uploader))
    peer_wait.since_ms = std::min(peer_wait.since_ms, env_.now.mono_ms);
}

void Barriers::on_reply(std::uint64_t id, const Peer& peer, const PositionReply& reply) {
  // This node refuses the records of a peer whose clock is wrong, so it must not wait for them.
  const bool is_refused = gossip_.clock.refuses(reply.position.actor);
  const Dot position = is_refused ? Dot{} : reply.position;
  PeerWait& peer_wait = peer_waits_[peer.node];
  if (!peer_wait.position) peer_wait.position = position;
  others_.on_reply(peer);

  const auto found = barriers_.find(id);
  if (found == barriers_.end() || !found->second.peers.contains(peer.node)) return;
  Barrier& barrier = found->second;
  Asked& asked = barrier.peers[peer.node];
  asked.position = position;
  asked.covers_its_writes = reply.coverage != Coverage::none && !is_refused;
  asked.since_power_loss_ms = reply.since_power_loss_ms;
  if (reply.coverage == Coverage::partial)
    barrier.refusal_reason = peer.name + " has not read all of its changes yet";
  const std::uint64_t client = barrier.visit.client;
  const LastSeen& last_seen = reply.last_seen;
  if (last_seen.kind == LastSeen::Kind::seen)
    clients_.note(client, Visit::Kind::read, peer.node, last_seen.age_ms);
  if (last_seen.kind != LastSeen::Kind::not_seen)
    barrier.raise_role(last_seen.role);
  else if (!took_upload(client, peer.node))
    clients_.forget(client, peer.node);
  for (const Upload& upload : reply.uploads) on_upload_heard(id, barrier, upload);
}

// Handles an upload of the barrier's client that a peer has listed in its reply. An upload on a
// disconnected server affects only this barrier and is not remembered, because that server may be
// passing its last files to its peers before a shutdown at this moment, which would make the report
// obsolete.
void Barriers::on_upload_heard(std::uint64_t id, Barrier& barrier, const Upload& upload) {
  if (upload.age_ms >= to_ms(kVisitLifetime) || !others_.matters(upload)) return;
  if (const Peer* peer = gossip_.peers.greeted(upload.server)) {
    clients_.note(barrier.visit.client, Visit::Kind::upload, upload.server, upload.age_ms);
    barrier.raise_role(ClientRole::uploader);
    if (!barrier.peers.contains(upload.server)) ask(id, barrier, *peer);
  } else if (may_be_lost(barrier, upload)) {
    note_lost_upload(barrier, upload.server);
  }
}

void Barriers::on_link_down(const NodeId& node) {
  peer_waits_.erase(node);
  for (auto& [id, barrier] : barriers_) {
    if (barrier.peers.erase(node) > 0)
      barrier.unverified_reason = "the connection to " + name_of(node) + " was lost";
  }
}

// Marks the barrier as failed if this server is not ready for users and the client may have used
// another server. A client that has used only this server is not affected, because its files are
// all here.
void Barriers::check_own_state(Barrier& barrier) const {
  using State = Readiness::State;
  const Readiness& readiness = health_.readiness();
  const bool is_synced = gossip_.announcer.role.fully_synced;
  const bool is_in_service = readiness.takes_readers() || readiness.state == State::drained ||
                             (readiness.state == State::catching_up && is_synced);
  if (is_in_service || !members_.may_have_joined_later()) return;
  const bool is_isolated =
      (readiness.state == State::starting || readiness.state == State::cut_off) &&
      (others_.is_any_missing() || (!is_synced && !gossip_.peers.has_source()));
  if (barrier.is_new && is_isolated) {
    // The servers that this client may have used cannot be asked, so assume that it has used them.
    barrier.raise_role(barrier.is_uploader ? ClientRole::uploader : ClientRole::reader);
    barrier.is_conclusive = false;
  }
  if (barrier.role) barrier.refusal_reason = "this server is not ready: " + readiness.reason;
}

bool Barriers::may_be_lost(const Barrier& barrier, const Upload& upload) const {
  const auto is_before = [&](std::optional<std::uint64_t> since_power_loss_ms) {
    return since_power_loss_ms && upload.age_ms > *since_power_loss_ms;
  };
  if (upload.server == env_.options.self) return is_before(env_.since_power_loss_ms());
  const auto asked = barrier.peers.find(upload.server);
  if (asked == barrier.peers.end() || !asked->second.covers_its_writes)
    return others_.is_unverified(upload);
  return is_before(asked->second.since_power_loss_ms) && others_.was_unverified(upload);
}

// Records that a chunk of the client's upload may have been lost with `server`, so that the
// client's writes are refused. Otherwise the next chunk would be appended to an incomplete file,
// and nobody would notice.
void Barriers::note_lost_upload(Barrier& barrier, const NodeId& server) const {
  barrier.raise_role(ClientRole::uploader);
  barrier.is_conclusive = false;
  barrier.refusal_reason =
      name_of(server) + " failed right after it accepted an upload from this client";
}

std::string Barriers::describe(const NodeId& node, const Asked& asked) const {
  if (!asked.position) return name_of(node) + " does not answer in time";
  return "the latest changes of " + name_of(node) + " have not arrived yet";
}

std::string Barriers::describe(const Obstacle& obstacle, Tree& tree) const {
  if (obstacle.path.empty()) return "many files are still being replicated to this server";
  const std::string path(obstacle.path);
  const std::optional<Record> live = tree.folder().get(path).live;
  const NodeId writer = live ? members_.node_of(origin_of(*live).dot.actor) : NodeId{};
  return fmt::format("{} from {} is not here yet: {}", env_.shown(tree.folder().id, path),
                     name_of(writer), text_of(tree.explain(path).reason).text);
}

bool Barriers::holds(const Dot& position) const {
  return position.seq == 0 || env_.index.vector().covers(position);
}

std::uint64_t Barriers::awaited_until_ms(const Barrier& barrier, const NodeId& peer) const {
  const PeerWait& peer_wait = peer_waits_.at(peer);
  if (barrier.is_uploader)
    return std::min(barrier.started_ms(), peer_wait.any_query_since_ms) + kRequestTimeoutMs;
  return std::min(barrier.started_ms(), peer_wait.since_ms) + to_ms(limits::barrier_short);
}

// Returns a peer that the barrier is still waiting for, if there is one. A peer that hangs delays
// the site only until the first timeout. After that, only clients that have uploaded to it wait for
// it.
std::optional<NodeId> Barriers::advance_peers(Barrier& barrier) {
  std::optional<NodeId> awaited;
  for (auto& [node, asked] : barrier.peers) {
    if (!asked.is_awaited) continue;
    const bool has_chunk = barrier.is_uploader && took_upload(barrier.visit.client, node);
    // The position covers only the peer's current run. If the peer has restarted, the client's
    // chunk may be in the log of an earlier run.
    const bool misses_old_logs = has_chunk && asked.covers_its_writes &&
                                 !gossip_.peers.has_caught_up_with(*gossip_.peers.greeted(node));
    if (asked.position && holds(*asked.position) && !misses_old_logs) {
      asked.is_awaited = false;
    } else if (!has_chunk && env_.now.mono_ms >= awaited_until_ms(barrier, node)) {
      asked.is_awaited = false;
      barrier.unverified_reason = describe(node, asked);
    } else {
      awaited = node;
    }
  }
  return awaited;
}

// Checks whether the received versions have reached the disk. Returns the most serious obstacle (a
// change that is not on the disk yet) and its folder's Tree, which is null if there is no obstacle.
std::pair<Obstacle, Tree*> Barriers::advance_disk(Barrier& barrier) {
  std::pair<Obstacle, Tree*> worst{};
  if (!barrier.role) return worst;
  if (!barrier.upto) barrier.upto = env_.last_change;
  for (auto& [id, tree] : trees_) {
    const Obstacle found = tree.changes().unapplied(*barrier.role, *barrier.upto);
    if (found.kind > worst.first.kind && !tree.folder().stopped()) worst = {found, &tree};
  }
  return worst;
}

// Returns nullopt before the barrier's deadline, and the result of the timeout afterwards. `cause`
// describes what the barrier is waiting for.
std::optional<BarrierResult> Barriers::wait(Barrier& barrier,
                                            const std::function<std::string()>& cause) const {
  const std::uint64_t now_ms = env_.now.mono_ms;
  if (barrier.delay.empty() && now_ms >= barrier.started_ms() + to_ms(limits::barrier_slow))
    barrier.delay = cause();
  if (now_ms < barrier.deadline_ms()) return std::nullopt;
  if (barrier.is_uploader && !barrier.visit.may_wait_long)
    return BarrierResult{BarrierOutcome::ask_again, cause()};
  return BarrierResult{barrier.may_be_refused() ? BarrierOutcome::refused : BarrierOutcome::stale,
                       cause()};
}

// Returns nullopt while the barrier has to wait.
std::optional<BarrierResult> Barriers::advance(Barrier& barrier) {
  if (barrier.refusal_reason.empty()) check_own_state(barrier);
  if (barrier.refusal_reason.empty() && barrier.role == ClientRole::uploader) {
    for (const Upload& upload : uploads_elsewhere(barrier.visit.client)) {
      // An upload that began after this barrier, on a connected server that the barrier did not
      // ask, does not concern this request.
      const bool is_later = gossip_.peers.greeted(upload.server) &&
                            upload.age_ms + barrier.started_ms() <= env_.now.mono_ms &&
                            !barrier.peers.contains(upload.server);
      if (!is_later && may_be_lost(barrier, upload)) note_lost_upload(barrier, upload.server);
    }
  }
  if (!barrier.refusal_reason.empty() && barrier.may_be_refused())
    return BarrierResult{BarrierOutcome::refused, barrier.refusal_reason};
  if (const auto peer = advance_peers(barrier))
    return wait(barrier, [&] { return describe(*peer, barrier.peers.at(*peer)); });
  const std::pair<Obstacle, Tree*> disk = advance_disk(barrier);
  const auto describe_disk = [&] { return describe(disk.first, *disk.second); };
  if (disk.first.kind == Obstacle::Kind::awaited) return wait(barrier, describe_disk);
  if (disk.first.kind == Obstacle::Kind::overdue)
    return BarrierResult{BarrierOutcome::stale, describe_disk()};
  const std::string& reason =
      barrier.refusal_reason.empty() ? barrier.unverified_reason : barrier.refusal_reason;
  return BarrierResult{reason.empty() ? BarrierOutcome::current : BarrierOutcome::stale, reason};
}

void Barriers::finish(std::uint64_t id, Barrier& barrier, BarrierResult result) {
  CHECK(result.outcome != BarrierOutcome::refused || barrier.may_be_refused());
  for (auto& [node, asked] : barrier.peers) {
    if (!asked.request.is_open()) continue;
    barrier.tracking.silent.insert(node);
    std::deque<Request>& late = peer_waits_.at(node).late;
    while (!late.empty() && (!late.front().is_open() || late.size() >= limits::barriers))
      late.pop_front();
    late.push_back(std::move(asked.request));
  }
  const bool goes_on =
      result.outcome == BarrierOutcome::current || result.outcome == BarrierOutcome::stale;
  if (goes_on && barrier.is_conclusive) clients_.track(barrier.visit.client, barrier.tracking);
  const auto waiting = waiting_by_client_.find(barrier.visit.client);
  CHECK(waiting != waiting_by_client_.end());
  if (--waiting->second == 0) waiting_by_client_.erase(waiting);
  result.delay = std::move(barrier.delay);
  env_.emit(BarrierOver{id, std::move(result)});
}

void Barriers::tick() {
  for (auto& [id, tree] : trees_) {
    if (barriers_.empty() || tree.folder().stopped()) continue;
    for (const std::string& path : tree.changes().take_failed_paths())
      tree.folder().table.mark(path, ReadCause::visitor);
  }
  for (auto& [node, peer_wait] : peer_waits_) {
    if (!peer_wait.position || !holds(*peer_wait.position)) continue;
    peer_wait.position.reset();
    peer_wait.since_ms = peer_wait.any_query_since_ms = kNever;
  }
  for (auto at = barriers_.begin(); at != barriers_.end();) {
    auto result = advance(at->second);
    if (!result) {
      ++at;
      continue;
    }
    finish(at->first, at->second, *std::move(result));
    at = barriers_.erase(at);
  }
}

std::uint64_t Barriers::next_tick_ms() const {
  std::uint64_t due = barriers_.empty() ? kNever : env_.ticked_ms + kBarrierCheckMs;
  for (const auto& [id, barrier] : barriers_) due = std::min(due, barrier.deadline_ms());
  return due;
}

void Barriers::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Barriers");
  std::map<std::uint64_t, std::size_t> by_client;
  for (const auto& [id, barrier] : barriers_) {
    ++by_client[barrier.visit.client];
    for (const auto& [node, asked] : barrier.peers)
      expect(peer_waits_.contains(node), "each peer that a barrier has asked has a PeerWait");
  }
  expect(waiting_by_client_ == by_client, "waiting_by_client_ counts each client's barriers");
}

}  // namespace syncline::core
