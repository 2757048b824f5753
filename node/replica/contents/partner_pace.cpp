#include "node/replica/contents/partner_pace.h"

#include <algorithm>
#include <utility>

#include "protocol/limits.h"
#include "protocol/rule.h"

namespace syncline::core {

// All partners together owe what they deliver in this time, but at least one piece. Each sender
// keeps a queue of its own before a narrow line, and several would overfill that line's buffer.
constexpr std::uint64_t kPartnerCreditMs = 100;
// A partner loses its share if it offers nothing while this node gets this many pieces from
// sources. That is twice what one write job, and so one offer, can hold.
constexpr std::uint64_t kPiecesUntilSilent = 16;
// A partner is slow if it owes a piece for longer than a busy machine explains, while sources
// deliver several. Each further piece leaves it out for kPenaltyPieces. So a narrow uplink is
// seldom tried, which matters because its owner's requests and acknowledgements need it too.
constexpr std::uint64_t kMsUntilSlow = 300, kPiecesUntilSlow = 4, kPenaltyPieces = 32;
constexpr std::uint64_t kMaxPenaltyPieces = 1024;  // so that one long stall is soon forgiven
// A source divides its uplink about evenly. If a partner gets twice as much as this node, and so
// comes this far ahead, this node's own line is the limit, and partners only displace the source.
// Without them it gets more, so the partner then stays ahead with a quarter more.
constexpr std::uint64_t kPiecesUntilAhead = 8;
constexpr double kAheadRatio = 2, kStillAheadRatio = 1.25;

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
