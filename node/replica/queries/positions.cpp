#include "node/replica/queries/positions.h"

namespace syncline::core {

constexpr std::size_t kMaxPositionQueries = 4 * limits::barriers;
constexpr std::uint64_t kRoundCheckMs = 50;  // changes become overdue without an event

void Positions::on_query(const NodeId& peer, const PositionQuery& query) {
  const ClientRole here = clients_.role_on(query.client, env_.options.self);
  // A writer's large files can only be on servers that have taken its writes. That is not assumed
  // of an uploader: its address may have changed, and a short file would go unnoticed.
  const Scope scope{.role = query.role == ClientRole::uploader ? query.role : here,
                    .needs_scan = query.uploaded_there || here == ClientRole::uploader};
  clients_.note(query.client, query.kind, peer);
  const Query open{peer, query.id, query.client};
  if (queries_ >= kMaxPositionQueries) return reply(open, Coverage::partial);
  ++queries_;
  arrived_[scope].push_back(open);
}

void Positions::begin_round(const Scope& scope, std::vector<Query> queries) {
  const bool is_long = scope.role == ClientRole::uploader;
  const std::uint64_t patience_ms = is_long ? limits::barrier_long_ms : limits::barrier_short_ms;
  Round& round = rounds_[++last_round_];
  round = {scope, std::move(queries), env_.now.mono_ms + patience_ms};
  for (const auto& [id, tree] : trees_) {
    if (tree.folder().stopped()) continue;
    round.unflushed.insert(id);
    env_.emit(FlushChanges{id, last_round_, scope.role});
  }
}

void Positions::on(const ChangesFlushed& event) {
  const auto found = rounds_.find(event.round);
  if (found == rounds_.end()) return;
  Round& round = found->second;
  round.unflushed.erase(event.folder);
  if (!event.complete) round.coverage = std::max(round.coverage, Coverage::partial);
}

bool Positions::is_published(Tree& tree, Round& round) {
  const FolderScope& folder = tree.folder();
  if (folder.stopped() || !gossip_.clock.problem().empty()) {
    round.coverage = Coverage::none;
    return true;
  }
  if (round.scope.needs_scan && !folder.scanned) {
    round.upto.reset();  // the scan's own looks may have to be repeated
    return false;
  }
  const ClientRole role = round.scope.role;
  const ChangeTicket upto = round.upto.value_or(env_.last_change);
  const Obstacle::Kind obstacle = tree.changes().unpublished(role, upto).kind;
  if (obstacle == Obstacle::Kind::overdue)
    round.coverage = std::max(round.coverage, Coverage::partial);
  if (obstacle == Obstacle::Kind::none) return true;
  for (std::string& path : tree.changes().take_paths_to_look_at(role, upto))
    lookups_.ask_disk({folder.id, std::move(path)}, 0);
  return obstacle == Obstacle::Kind::overdue;
}

// Returns true if the round can be answered.
bool Positions::advance(Round& round) {
  if (env_.now.mono_ms >= round.deadline_ms) {
    round.coverage = std::max(round.coverage, Coverage::partial);
    return true;
  }
  std::erase_if(round.unflushed, [this](FolderId id) { return !trees_.contains(id); });
  if (!round.unflushed.empty()) return false;
  if (!round.upto) round.upto = env_.last_change;
  bool is_done = true;
  for (auto& [id, tree] : trees_) is_done &= is_published(tree, round);
  return is_done;
}

void Positions::reply(const Query& query, Coverage coverage) {
  const Dot position{env_.options.actor, ledger_.log.last_seq()};
  env_.send(query.peer, Lane::control,
            PositionReply{query.id, position, coverage, clients_.uploads_of(query.client),
                          env_.since_power_loss_ms()});
}

void Positions::tick() {
  for (auto& [scope, queries] : std::exchange(arrived_, {})) begin_round(scope, std::move(queries));
  for (auto at = rounds_.begin(); at != rounds_.end();) {
    Round& round = at->second;
    if (!advance(round)) {
      ++at;
      continue;
    }
    for (const Query& query : round.queries) reply(query, round.coverage);
    queries_ -= round.queries.size();
    at = rounds_.erase(at);
  }
}

std::uint64_t Positions::next_tick_ms() const {
  return rounds_.empty() ? kNever : env_.ticked_ms + kRoundCheckMs;
}

// The peer may use its ids again on the next link.
void Positions::on_link_down(const NodeId& peer) {
  const auto is_its = [&](const Query& query) { return query.peer == peer; };
  for (auto& [scope, queries] : arrived_) queries_ -= std::erase_if(queries, is_its);
  for (auto& [id, round] : rounds_) queries_ -= std::erase_if(round.queries, is_its);
}

}  // namespace syncline::core
