#include "node/replica/contents/partners.h"

#include "protocol/rule.h"

namespace syncline::core {

// An archive is often far away, behind a connection that is slow and paid for by the byte.
bool Partners::is_receiver(const Peer& peer, const Dot& version, const NodeId& source) const {
  return peer.greeted && peer.node != source && !peer.role.archive && !has_long_had(peer, version);
}

// People limit uploads to protect a line between data centres. The limit holds for each server, so
// the line would carry a multiple of it if all of them sent.
bool Partners::can_share(const Dot& version, const NodeId& source) const {
  const Peer* from = peers_.greeted(source);
  if (version.seq == 0 || !from || from->role.archive || folder_.env.options.archive ||
      folder_.env.has_upload_limit)
    return false;
  return peers_.any([&](const Peer& peer) { return is_receiver(peer, version, source); }) &&
         (has_long_had(*from, version) || source == folder_.ledger.members.node_of(version.actor));
}

Share Partners::share_of(const Dot& version, const NodeId& source) const {
  Share share;
  for (const auto& [node, peer] : peers_) {
    if (!pace_.has_share(node) || !is_receiver(peer, version, source)) continue;
    ++share.receivers;
    share.index += node < folder_.env.options.self;
  }
  return share;
}

bool Partners::note_source_piece(const Dot& version, const NodeId& source) {
  bool has_changed = false;
  for (const auto& [node, peer] : peers_) {
    if (is_receiver(peer, version, source))
      has_changed |= pace_.note_source_piece(node, folder_.now_ms());
  }
  return has_changed;
}

// Includes silent partners, because they may need the offers to catch up. The list begins after
// this node, so that each node's trial has another judge.
std::vector<NodeId> Partners::receivers_of(const Offered& offered) const {
  std::vector<NodeId> receivers;
  for (const auto& [node, peer] : peers_) {
    if (is_receiver(peer, offered.version, offered.source)) receivers.push_back(node);
  }
  std::ranges::rotate(receivers, std::ranges::upper_bound(receivers, folder_.env.options.self));
  return receivers;
}

void Partners::offer(const std::string& path, const Dot& version, const NodeId& source,
                     const Have& have) {
  // The limit may have come into force during the download.
  if (have.offsets.empty() || folder_.env.has_upload_limit) return;
  Offered& offered = offered_[have.hash];
  offered.path = path;
  offered.version = version;
  offered.source = source;
  for (const std::uint64_t offset : have.offsets) {
    const std::size_t piece = offset / limits::range_bytes;
    if (piece >= offered.pieces.size()) offered.pieces.resize(piece + 1);
    offered.pieces[piece] = true;
  }
  std::vector<NodeId> receivers = receivers_of(offered);
  if (RULE(untried_uplink_serves_one_partner, !trial_.is_passed() && !receivers.empty()))
    receivers = {trial_.choose(receivers)};
  for (const NodeId& node : receivers) folder_.env.send(node, Lane::control, have);
}

void Partners::note_want(const NodeId& peer, const Want::Item& want) {
  if (trial_.is_passed() || !offered_.contains(want.hash)) return;
  trial_.note_request(peer, folder_.now_ms());
  if (trial_.is_passed() && !folder_.env.has_upload_limit) repeat_offers(peer);
}

// Tells the other partners of the latest pieces that were offered during the trial.
void Partners::repeat_offers(const NodeId& except) {
  for (const auto& [content, offered] : offered_) {
    Have have{folder_.id, content};
    for (auto piece = offered.pieces.size();
         piece-- > 0 && have.offsets.size() < limits::offers_per_message;) {
      if (offered.pieces[piece]) have.offsets.push_back(piece * limits::range_bytes);
    }
    for (const NodeId& node : receivers_of(offered)) {
      if (node != except) folder_.env.send(node, Lane::control, have);
    }
  }
}

// A version that has been replaced, deleted or purged may stay in staging until its task has ended.
bool Partners::is_staging(const Hash128& content, const Offered& offered) const {
  if (!locks_.holds(offered.path, content)) return false;
  const PathEntry& entry = folder_.peek(offered.path);
  return !RULE(replaced_version_is_not_shared, !entry.live || entry.live->content.hash != content);
}

bool Partners::has_offered(const Want::Item& want) const {
  const auto found = offered_.find(want.hash);
  if (found == offered_.end() || want.offset % limits::range_bytes != 0) return false;
  const Offered& offered = found->second;
  const std::uint64_t piece = want.offset / limits::range_bytes;
  return piece < offered.pieces.size() && offered.pieces[piece] && is_staging(want.hash, offered);
}

void Partners::prune() {
  std::erase_if(offered_,
                [this](const auto& entry) { return !is_staging(entry.first, entry.second); });
}

}  // namespace syncline::core
