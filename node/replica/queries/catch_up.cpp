#include "node/replica/queries/catch_up.h"

namespace syncline::core {

// The pause before a peer is asked again after an incomplete reply. An overloaded peer gives such a
// reply immediately, so asking without a pause would be a busy loop.
constexpr std::chrono::milliseconds kAskAfterPartial{100};

CatchUp::CatchUp(Env& env, Gossip& gossip, Trees& trees, PathKey scope, bool with_attributes)
    : env_(env),
      gossip_(gossip),
      trees_(trees),
      scope_(std::move(scope)),
      with_attributes_(with_attributes) {}

CatchUp::~CatchUp() {
  if (Tree* tree = find_tree(trees_, scope_.folder); tree && is_urgent_)
    tree->set_urgent(scope_.path, false);
}

void CatchUp::ask(const NodeId& node, Asked& asked) {
  const auto on_reply = [this, &asked](const Result<PositionReply>& reply) {
    asked.again_ms = env_.now.mono_ms + to_ms(kAskAfterPartial);
    if (!reply || reply->coverage == Coverage::partial) return;
    const bool is_refused = gossip_.clock.refuses(reply->position.actor);
    asked.position = is_refused ? Dot{} : reply->position;
    asked.covers_its_writes = reply->coverage == Coverage::complete && !is_refused;
  };
  asked.request = gossip_.requests.ask(
      node, ChangesQuery{0, scope_.folder, scope_.path, with_attributes_}, kNever, on_reply);
}

void CatchUp::skip_silent_peers(const std::set<NodeId>& alive) {
  for (auto& [node, asked] : peers_) {
    if (!asked.position && !alive.contains(node)) asked = {.position = Dot{}};
  }
}

bool CatchUp::awaits(const NodeId& member) const {
  if (upto_) return member == env_.options.self;
  const auto asked = peers_.find(member);
  const Peer* peer = gossip_.peers.greeted(member);
  if (asked == peers_.end() || !peer) return false;
  const std::optional<Dot>& position = asked->second.position;
  if (!position || (position->seq != 0 && !env_.index.vector().covers(*position))) return true;
  // The position covers only the log that the peer has written since its last start. A wait for a
  // whole folder also needs the logs of its earlier runs.
  return scope_.path.empty() && asked->second.covers_its_writes &&
         !gossip_.peers.has_caught_up_with(*peer);
}

bool CatchUp::has_complete_reply(const NodeId& member) const {
  const auto asked = peers_.find(member);
  return asked != peers_.end() && asked->second.covers_its_writes && gossip_.peers.greeted(member);
}

bool CatchUp::is_on_disk() {
  for (auto& [id, tree] : trees_) {
    if (scope_.folder == 0 ? tree.folder().paused : id != scope_.folder) continue;
    if (scope_.path.empty()) {
      if (tree.changes().unapplied(ClientRole::uploader, *upto_).kind != Obstacle::Kind::none)
        return false;
    } else if (tree.changes().has_unapplied(scope_.path, *upto_)) {
      if (std::exchange(is_urgent_, true)) return false;
      tree.set_urgent(scope_.path, true);
      if (!tree.has_task(scope_.path) && tree.folder().peek(scope_.path).pending())
        tree.expedite(scope_.path, false);
      return false;
    }
  }
  return true;
}

bool CatchUp::advance() {
  if (upto_) return is_on_disk();
  for (const auto& [node, peer] : gossip_.peers) {
    if (!peer.greeted || peer.role.archive) continue;
    Asked& asked = peers_[node];
    if (!asked.position && !asked.request.is_open() && env_.now.mono_ms >= asked.again_ms)
      ask(node, asked);
  }
  if (gossip_.peers.any([this](const Peer& peer) { return awaits(peer.node); })) return false;
  upto_ = env_.last_change;
  return is_on_disk();
}

}  // namespace syncline::core
