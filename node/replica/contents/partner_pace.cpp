#include "node/replica/contents/partner_pace.h"

#include <algorithm>
#include <utility>

#include "node/replica/contents/sharing_thresholds.h"
#include "protocol/limits.h"
#include "protocol/rule.h"

namespace syncline::core {

PartnerPace::PartnerPace(const Wants& wants)
    : wants_(wants), credit_(1, kPartnerCreditMs), credit_bytes_(limits::range_bytes) {}

bool PartnerPace::note_source_piece(const NodeId& partner, std::uint64_t now_ms) {
  const bool had_share = has_share(partner);
  Conduct& conduct = conduct_[partner];
  conduct.lead -= std::min(conduct.lead, conduct.penalty > 0 ? kStillAheadRatio : kAheadRatio);
  if (RULE(slow_partner_is_left_out, wants_.is_open(partner, conduct.request) &&
                                         ++conduct.waited > kPiecesUntilSlow &&
                                         now_ms > conduct.requested.at_ms + kMsUntilSlow)) {
    conduct.penalty = std::min(conduct.penalty + kPenaltyPieces, kMaxPenaltyPieces);
  } else if (conduct.penalty > 0) {
    --conduct.penalty;
  }
  ++conduct.silence;
  return had_share != has_share(partner);
}

// On a fast line, a lead only shows which process has had the processor.
bool PartnerPace::note_offer(const NodeId& partner, std::size_t pieces) {
  const bool had_share = has_share(partner);
  Conduct& conduct = conduct_[partner];
  conduct.silence = 0;
  conduct.lead = std::min<double>(conduct.lead + static_cast<double>(pieces), kPiecesUntilAhead);
  if (RULE(narrow_line_takes_no_offers,
           conduct.lead >= kPiecesUntilAhead && credit_bytes_ < limits::range_bytes))
    conduct.penalty = std::max(conduct.penalty, kPiecesUntilAhead);
  return had_share != has_share(partner);
}

void PartnerPace::note_request(const NodeId& partner, std::uint64_t id, std::uint64_t now_ms) {
  Conduct& conduct = conduct_[partner];
  conduct.request = id;
  conduct.requested = credit_.mark(now_ms);
  conduct.waited = 0;
}

void PartnerPace::note_delivery(const Peer& partner, std::uint64_t bytes, std::uint64_t now_ms) {
  credit_.on_delivered(conduct_[partner.node].requested, bytes, now_ms, partner.rtt_ms);
  credit_bytes_ = credit_.bytes(partner.rtt_ms);
}

// True if the partner owes more than an offered piece. Its uplink is then busy with its own
// uploads.
bool PartnerPace::is_source(const NodeId& partner) const {
  const auto found = conduct_.find(partner);
  const bool owes_offered =
      found != conduct_.end() && wants_.is_open(partner, found->second.request);
  return RULE(source_is_no_partner,
              wants_.service(partner).outstanding_bytes > (owes_offered ? limits::range_bytes : 0));
}

bool PartnerPace::is_left_out(const NodeId& partner) const {
  const auto found = conduct_.find(partner);
  return (found != conduct_.end() && found->second.penalty > 0) || is_source(partner);
}

bool PartnerPace::has_share(const NodeId& partner) const {
  const auto found = conduct_.find(partner);
  return !is_left_out(partner) &&
         !RULE(silent_partner_has_no_share,
               found != conduct_.end() && found->second.silence >= kPiecesUntilSilent);
}

// What a slow partner still owes must not keep the others from being asked.
bool PartnerPace::has_credit() const {
  std::uint64_t owed_bytes = 0;
  for (const auto& [partner, conduct] : conduct_) {
    const bool is_slow = conduct.penalty > 0 && conduct.waited > kPiecesUntilSlow;
    if (!is_slow && wants_.is_open(partner, conduct.request)) owed_bytes += limits::range_bytes;
  }
  return !RULE(partners_share_one_credit, owed_bytes >= credit_bytes_);
}

}  // namespace syncline::core
