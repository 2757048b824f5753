#include "node/replica/barrier/other_visitors.h"

#include "protocol/rule.h"

namespace syncline::core {

bool OtherVisitors::may_have_visitors(const Peer& peer) const {
  const Server& server = servers_.at(peer.node);
  return server.has_visitors || !server.knows_of_our_visitors;
}

bool OtherVisitors::is_any_missing() const {
  return std::ranges::any_of(members_.ids(), [this](const NodeId& member) {
    if (member == env_.options.self || members_.is_archive(member)) return false;
    if (gossip_.peers.greeted(member)) return false;
    const auto server = servers_.find(member);
    return server == servers_.end() || server->second.has_visitors ||
           server->second.handed_over_ms != server->second.withdrawn_ms;
  });
}

bool OtherVisitors::is_handed_over(const Upload& upload) const {
  const auto server = servers_.find(upload.server);
  if (server == servers_.end() || server->second.handed_over_ms == 0) return false;
  return env_.now.mono_ms < server->second.handed_over_ms + upload.age_ms;
}

// A server that goes out of service hands over its users' files, but a slow request may still be
// writing there afterwards. So barriers keep asking about a recent upload while its server is
// connected.
bool OtherVisitors::matters(const Upload& upload) const {
  if (!is_handed_over(upload)) return true;
  return upload.age_ms < to_ms(kUploadUnverifiedFor) && gossip_.peers.greeted(upload.server);
}

bool OtherVisitors::is_too_late(const Upload& upload, std::uint64_t replicated_until_ms) const {
  return replicated_until_ms == 0 ||
         replicated_until_ms + upload.age_ms < env_.now.mono_ms + to_ms(kUploadUnverifiedFor);
}

bool OtherVisitors::is_unverified(const Upload& upload) const {
  if (is_handed_over(upload)) return false;
  const auto server = servers_.find(upload.server);
  return server == servers_.end() || is_too_late(upload, server->second.replicated_until_ms);
}

bool OtherVisitors::was_unverified(const Upload& upload) const {
  return !is_handed_over(upload) && is_too_late(upload, servers_.at(upload.server).lost_ms);
}

// Makes barriers ask every peer but the archives until that peer has replied once. Suppose that A
// and B get their first visitors at the same moment, and their Announces cross. If each asked only
// the servers that it knows to take visitors, neither would ask the other.
void OtherVisitors::on_own_first_visitor() {
  ++last_link_;
  for (const auto& [node, peer] : gossip_.peers) {
    Server& server = servers_[node];
    server.link = last_link_;
    server.knows_of_our_visitors = peer.role.archive;
  }
}

void OtherVisitors::on_greeted(const Peer& peer) {
  Server& server = servers_[peer.node];
  server.link = ++last_link_;
  server.has_visitors = peer.role.takes_visitors;
  server.drained_at.reset();
  server.withdrawn_ms = env_.now.mono_ms;
}

void OtherVisitors::on_announce(const Peer& peer, const NodeRole& before) {
  Server& server = servers_.at(peer.node);
  if (peer.ready) server.drained_at.reset();
  if (!before.halted) server.replicated_until_ms = env_.now.mono_ms;
  if (before.takes_visitors) server.withdrawn_ms = env_.now.mono_ms;
  if (!peer.role.takes_visitors) return;
  server.has_visitors = true;
  withdrawals_.erase(peer.node);
}

void OtherVisitors::on_settle(const Peer& peer) {
  servers_.at(peer.node).drained_at = peer.ready ? std::nullopt : std::optional(peer.vector);
}

void OtherVisitors::on(const Peer& peer, const Withdrawal& withdrawal) {
  withdrawals_[peer.node] = {withdrawal};
}

void OtherVisitors::on_link_down(const NodeId& node) {
  const Peer* peer = gossip_.peers.greeted(node);
  if (!peer) return;
  const std::uint64_t now_ms = env_.now.mono_ms;
  withdrawals_.erase(node);
  std::erase_if(servers_, [&](const auto& each) {
    return each.second.replicated_until_ms + to_ms(kVisitLifetime) < now_ms &&
           !gossip_.peers.greeted(each.first) &&
           !std::ranges::binary_search(members_.ids(), each.first);
  });
  Server& server = servers_.at(node);
  server.knows_of_our_visitors = true;  // the next connection's first message says so
  if (!peer->role.halted) server.replicated_until_ms = now_ms;
  for (auto& [id, tree] : trees_) {
    if (tree.changes().has_unapplied_from(node, ChangeSize::large, env_.last_change))
      server.replicated_until_ms = 0;
  }
  // The uploads of a drained server are safe, unless the connection was lost before its last
  // records arrived. Those records may describe a chunk of an upload.
  const bool lacks_last_records =
      RULE(unheard_drain_is_unverified,
           server.drained_at && !env_.index.vector().covers(*server.drained_at));
  if (server.drained_at && !lacks_last_records)
    server.replicated_until_ms = now_ms + to_ms(kUploadUnverifiedFor);
  server.lost_ms = server.replicated_until_ms;
}

// True if this disk has the files that the withdrawing peer has written. Files from other servers
// are ignored, so that the peer's reboot does not wait for an unrelated large transfer.
bool OtherVisitors::has_files_of(const Peer& peer, OpenWithdrawal& open) {
  const Dot& position = open.message.position;
  if (position.seq != 0 && !env_.index.vector().covers(position)) return false;
  if (!gossip_.peers.has_caught_up_with(peer)) return false;
  if (!open.upto) open.upto = env_.last_change;
  for (auto& [id, tree] : trees_) {
    if (tree.folder().stopped()) continue;
    if (tree.changes().has_overflowed()) return false;
    for (const ChangeSize size : kChangeSizes) {
      if (tree.changes().has_unapplied_from(peer.node, size, *open.upto)) return false;
    }
  }
  return true;
}

void OtherVisitors::tick() {
  for (auto at = withdrawals_.begin(); at != withdrawals_.end();) {
    const Peer& peer = *gossip_.peers.greeted(at->first);
    if (!has_files_of(peer, at->second)) {
      ++at;
      continue;
    }
    Server& server = servers_.at(peer.node);
    server.has_visitors = peer.role.takes_visitors;
    if (!peer.role.halted) server.handed_over_ms = server.withdrawn_ms;
    env_.send(peer.node, Lane::control, Settled{at->second.message.id});
    at = withdrawals_.erase(at);
  }
}

}  // namespace syncline::core
