#include "node/replica/contents/partners.h"

#include "protocol/rule.h"

namespace syncline::core {

// A partner loses its share if it offers nothing while this node gets this many pieces from
// sources. That is twice what one write job, and so one offer, can hold.
constexpr std::uint64_t kPiecesUntilSilent = 16;
// A partner is slow if sources deliver more than this many pieces while it owes one. Each further
// piece keeps it slow for kPenaltyPieces. So a brief stall costs little, and a narrow uplink is
// seldom tried, which matters because its owner's requests and acknowledgements need it too.
constexpr std::uint64_t kPiecesUntilSlow = 16, kPenaltyPieces = 32;

// An archive is often far away, behind a connection that is slow and paid for by the byte.
bool Partners::is_receiver(const Peer& peer, const Dot& version, const NodeId& source) const {
  return peer.greeted && peer.node != source && !peer.role.archive && !has_long_had(peer, version);
}

bool Partners::is_silent(const NodeId& peer) const {
  const auto found = conduct_.find(peer);
  return RULE(silent_partner_has_no_share,
              found != conduct_.end() && found->second.silence >= kPiecesUntilSilent);
}

bool Partners::is_slow(const NodeId& peer) const {
  const auto found = conduct_.find(peer);
  return RULE(slow_partner_is_left_out, found != conduct_.end() && found->second.penalty > 0);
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
    if (is_silent(node) || is_slow(node) || !is_receiver(peer, version, source)) continue;
    ++share.receivers;
    share.index += node < folder_.env.options.self;
  }
  return share;
}

bool Partners::note_piece(const Dot& version, const NodeId& source) {
  bool has_changed = false;
  for (const auto& [node, peer] : peers_) {
    if (!is_receiver(peer, version, source)) continue;
    Conduct& conduct = conduct_[node];
    const bool was_slow = conduct.penalty > 0;
    if (wants_.is_open(node, conduct.request) && ++conduct.waited > kPiecesUntilSlow) {
      conduct.penalty += kPenaltyPieces;
    } else if (was_slow) {
      --conduct.penalty;
    }
    ++conduct.silence;
    has_changed |= conduct.silence == kPiecesUntilSilent || was_slow != (conduct.penalty > 0);
  }
  return has_changed;
}

bool Partners::note_offer(const NodeId& peer) {
  return std::exchange(conduct_[peer].silence, 0) >= kPiecesUntilSilent;
}

void Partners::note_request(const NodeId& peer, std::uint64_t id) {
  Conduct& conduct = conduct_[peer];
  conduct.request = id;
  conduct.waited = 0;
}

// Silent partners get the offers too, because they may need them to catch up.
void Partners::offer(const std::string& path, const Dot& version, const NodeId& source,
                     const Have& have) {
  // The limit may have come into force during the download.
  if (have.offsets.empty() || folder_.env.has_upload_limit) return;
  Offered& offered = offered_[have.hash];
  offered.path = path;
  for (const std::uint64_t offset : have.offsets) {
    const std::size_t piece = offset / limits::range_bytes;
    if (piece >= offered.pieces.size()) offered.pieces.resize(piece + 1);
    offered.pieces[piece] = true;
  }
  for (const auto& [node, peer] : peers_) {
    if (is_receiver(peer, version, source)) folder_.env.send(node, Lane::control, have);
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
