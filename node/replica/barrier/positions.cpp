#include "node/replica/barrier/positions.h"

#include "protocol/check.h"

namespace syncline::core {

constexpr std::size_t kMaxPositionQueries = 4 * limits::barriers;
// How often unanswered queries are polled, because no event reports that a local change has stayed
// unpublished for so long that the queries should stop waiting for it.
constexpr std::uint64_t kRoundCheckMs = 50;

void Positions::on_query(const Peer& peer, const PositionQuery& query) {
  Query open{peer.node, query.id, query.client, clients_.last_seen(query.client)};
  clients_.note(query.client, query.kind, peer.node);
  LastSeen& last_seen = open.last_seen;
  if (last_seen.kind == LastSeen::Kind::not_seen) {
    if (!query.uploaded_there) return reply(open, {}, Coverage::complete);
    last_seen.kind = LastSeen::Kind::unknown;
  }
  const bool took_upload = query.uploaded_there || last_seen.role == ClientRole::uploader;
  // If the client is uploading elsewhere, its small POST here may have been a chunk of that upload.
  const bool took_chunk =
      query.role == ClientRole::uploader && last_seen.role == ClientRole::writer;
  if (took_upload || took_chunk) last_seen.role = ClientRole::uploader;
  enqueue({.role = last_seen.role, .needs_scan = took_upload, .is_barrier = true}, open);
}

// A query for one file does not wait for the first scan. It typically comes from an application
// that has just stored an upload, and cannot wait that long.
void Positions::on_query(const Peer& peer, const ChangesQuery& query) {
  const bool needs_scan =
      query.path.empty() || live_kind(ledger_.get(query.folder, query.path)) == Kind::directory;
  enqueue(
      {ClientRole::uploader, needs_scan, query.folder, query.path, false, query.with_attributes},
      {peer.node, query.id});
}

Request Positions::flush_own(const Scope& scope, Requests::Handler<PositionReply> done) {
  Request request = gossip_.requests.expect(env_.options.self, kNever, std::move(done));
  ++queries_;
  arrived_[scope].push_back({env_.options.self, request.id()});
  return request;
}

Request Positions::flush(Extent extent, Requests::Handler<PositionReply> done) {
  return flush_own({.role = ClientRole::uploader, .everything = extent == Extent::everything},
                   std::move(done));
}

Request Positions::flush(const PathKey& directory, Requests::Handler<PositionReply> done) {
  return flush_own({ClientRole::uploader, true, directory.folder, directory.path, true},
                   std::move(done));
}

// Any local user can ask for the flush of a directory, which has no timeout. So those that nobody
// waits for any more must not pile up behind a stalled read.
bool Positions::is_abandoned(const Round& round) const {
  const auto is_awaited = [this](const Query& query) { return gossip_.requests.is_open(query.id); };
  return round.scope.everything && round.scope.folder != 0 &&
         std::ranges::none_of(round.queries, is_awaited);
}

void Positions::enqueue(const Scope& scope, const Query& query) {
  if (queries_ >= kMaxPositionQueries) return reply(query, position_for(scope), Coverage::partial);
  ++queries_;
  arrived_[scope].push_back(query);
}

void Positions::begin_round(const Scope& scope, std::vector<Query> queries) {
  const bool is_long = scope.role == ClientRole::uploader;
  const std::uint64_t timeout_ms = to_ms(is_long ? limits::barrier_long : limits::barrier_short);
  Round& round = rounds_[++last_round_];
  round = {scope, std::move(queries), scope.everything ? kNever : env_.now.mono_ms + timeout_ms};
  for (const auto& [id, tree] : trees_) {
    if (tree.folder().stopped() || !scope.has(id)) continue;
    round.unflushed.insert(id);
    env_.emit(FlushChanges{id, last_round_, scope.everything});
  }
}

void Positions::on(const ChangesFlushed& event) {
  const auto found = rounds_.find(event.round);
  if (found == rounds_.end()) return;
  Round& round = found->second;
  round.unflushed.erase(event.folder);
  round.needs_scans |= event.needs_scans;
  if (!event.complete) round.coverage = std::max(round.coverage, Coverage::partial);
}

bool Positions::is_published(Tree& tree, Round& round) {
  FolderScope& folder = tree.folder();
  if (folder.stopped() || !gossip_.clock.problem().empty()) {
    round.coverage = Coverage::none;
    return true;
  }
  const Scope& scope = round.scope;
  const Obstacle::Kind obstacle = folder.table.flush(scope.role, *round.upto, scope.path);
  if (scope.everything) {
    const std::string rules(kIgnoreFile);
    if (folder.table.flush(scope.role, *round.upto, rules) != Obstacle::Kind::none) return false;
    if (!tree.has_current_rules()) {
      round.upto = env_.last_change;  // the scan with the new rules finds further files
      return false;
    }
  }
  if (scope.everything || scope.with_attributes) {
    if (round.expedited.insert(folder.id).second) folder.table.expedite_below(scope.path);
    if (!folder.table.has_read_everything(*round.upto, scope.path)) return false;
  }
  if (!scope.is_barrier && folder.table.has_postponed_read(*round.upto, scope.path)) return false;
  if (scope.everything && folder.table.is_scanning() && (scope.folder == 0 || round.needs_scans))
    return false;
  if (obstacle == Obstacle::Kind::awaited || (scope.needs_scan && !folder.scanned)) return false;
  if (obstacle == Obstacle::Kind::overdue)
    round.coverage = std::max(round.coverage, Coverage::partial);
  return true;
}

// Returns true if the round can be answered.
bool Positions::advance(Round& round) {
  if (round.scope.folder != 0 && !trees_.contains(round.scope.folder)) {
    round.coverage = Coverage::none;
    return true;
  }
  if (env_.now.mono_ms >= round.deadline_ms || is_abandoned(round)) {
    round.coverage = std::max(round.coverage, Coverage::partial);
    return true;
  }
  std::erase_if(round.unflushed, [this](FolderId id) { return !trees_.contains(id); });
  if (!round.unflushed.empty()) return false;
  if (!round.upto) round.upto = env_.last_change;
  bool is_done = true;
  for (auto& [id, tree] : trees_) {
    if (round.scope.has(id)) is_done &= is_published(tree, round);
  }
  return is_done;
}

// Returns the log entry that the asker must wait for. For a single file that is the file's current
// version, so that the asker need not wait for the rest of this node's log.
Dot Positions::position_for(const Scope& scope) const {
  const Dot end{env_.options.actor, ledger_.log.last_seq()};
  if (scope.path.empty()) return end;
  const PathEntry entry = ledger_.get(scope.folder, scope.path);
  if (!entry.live) return {};
  return entry.live->content.kind == Kind::directory ? end : entry.live->dot;
}

void Positions::reply(const Query& query, const Dot& position, Coverage coverage) {
  PositionReply reply{query.id,       position, coverage, {}, env_.since_power_loss_ms(),
                      query.last_seen};
  if (query.client) reply.uploads = clients_.uploads_of(*query.client);
  // Leave out the uploads on other servers that need no more waiting, because their server has
  // handed its files over to this node, or had enough time to publish them before it disconnected.
  // If such a server has gone, the asker may never have met it, and would assume that its uploads
  // are lost.
  std::erase_if(reply.uploads, [this](const PositionReply::Upload& upload) {
    if (upload.server == env_.options.self) return false;
    const bool has_gone = !gossip_.peers.greeted(upload.server);
    return !others_.matters(upload) || (has_gone && !others_.is_unverified(upload));
  });
  if (query.peer == env_.options.self) return gossip_.requests.on_answer(query.peer, reply);
  env_.send(query.peer, Lane::control, reply);
}

void Positions::tick() {
  for (auto& [scope, queries] : std::exchange(arrived_, {})) begin_round(scope, std::move(queries));
  for (auto at = rounds_.begin(); at != rounds_.end();) {
    Round& round = at->second;
    if (!advance(round)) {
      ++at;
      continue;
    }
    CHECK(round.coverage != Coverage::complete || round.unflushed.empty());
    CHECK(queries_ >= round.queries.size());
    const Dot position = position_for(round.scope);
    for (const Query& query : round.queries) reply(query, position, round.coverage);
    queries_ -= round.queries.size();
    at = rounds_.erase(at);
  }
}

std::uint64_t Positions::next_tick_ms() const {
  return queries_ == 0 && rounds_.empty() ? kNever : env_.ticked_ms + kRoundCheckMs;
}

// Drops the peer's queries, because the peer may reuse their IDs on its next connection.
void Positions::on_link_down(const NodeId& peer) {
  const auto is_its = [&](const Query& query) { return query.peer == peer; };
  for (auto& [scope, queries] : arrived_) queries_ -= std::erase_if(queries, is_its);
  for (auto& [id, round] : rounds_) queries_ -= std::erase_if(round.queries, is_its);
}

void Positions::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Positions");
  std::size_t count = 0;
  for (const auto& [scope, queries] : arrived_) count += queries.size();
  for (const auto& [id, round] : rounds_) {
    count += round.queries.size();
    expect(!round.upto || round.unflushed.empty(),
           "a round fixes its last change only after the watchers have been flushed",
           round.scope.path);
  }
  expect(queries_ == count, "queries_ counts the queries in arrived_ and rounds_");
}

}  // namespace syncline::core
