#include "node/replica/peers/peers.h"

namespace syncline::core {

Peer* Peers::find(const NodeId& node) {
  const auto link = links_.find(node);
  return link == links_.end() ? nullptr : &link->second;
}

const Peer* Peers::greeted(const NodeId& node) const {
  const auto link = links_.find(node);
  return link != links_.end() && link->second.greeted ? &link->second : nullptr;
}

bool Peers::has_more_of(const ActorId& actor) const {
  return any(
      [&](const Peer& peer) { return peer.vector.get(actor) > env_.index.vector().get(actor); });
}

bool Peers::any_member_linked() const {
  return std::ranges::any_of(members_.ids(), [&](const NodeId& member) {
    return member != env_.options.self && greeted(member);
  });
}

bool Peers::all_members_linked() const {
  return std::ranges::all_of(members_.ids(), [&](const NodeId& member) {
    return member == env_.options.self || greeted(member);
  });
}

bool Peers::may_have_readers(const NodeId& node, FolderId folder) const {
  const Peer* peer = greeted(node);
  if (peer && (peer->ready || std::ranges::contains(peer->role.served, folder))) return true;
  const auto until = readers_until_ms_.find(node);
  return until != readers_until_ms_.end() && env_.now.mono_ms < until->second;
}

std::uint64_t Peers::next_readers_change_ms() const {
  std::uint64_t due = kNever;
  for (const auto& [node, until_ms] : readers_until_ms_) {
    if (until_ms > env_.now.mono_ms) due = std::min(due, until_ms);
  }
  return due;
}

Peer& Peers::add(const NodeId& node) {
  return links_[node] = {.node = node, .name = to_hex(node).substr(0, 8)};
}

void Peers::remove(const NodeId& node) {
  // A disconnected member cannot confirm anything, so `syncline wait` waits for it only briefly, in
  // case the connection is just being replaced by a new one.
  constexpr std::uint64_t kRelinkMs = 200;
  std::erase_if(readers_until_ms_, [&](const auto& r) { return r.second <= env_.now.mono_ms; });
  const Peer* peer = greeted(node);
  if (readers_until_ms_.contains(node) || (peer && (peer->ready || !peer->role.served.empty())))
    readers_until_ms_[node] = env_.now.mono_ms + kRelinkMs;
  links_.erase(node);
}

void Peers::mark_greeted(Peer& peer) { peer.greeted = true; }

void Peers::set_state(Peer& peer, bool ready, const NodeRole& role) {
  const bool serves_less = peer.ready || !std::ranges::includes(role.served, peer.role.served);
  if (serves_less && !ready)
    readers_until_ms_[peer.node] = env_.now.mono_ms + to_ms(kBalancerDelay);
  peer.ready = ready;
  peer.role = role;
}

}  // namespace syncline::core
