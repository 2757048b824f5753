#include "node/replica/contents/uplink_trial.h"

#include <algorithm>

namespace syncline::core {

// The partners take turns until one asks, because some never do, such as those with a full disk.
NodeId UplinkTrial::choose(const std::vector<NodeId>& partners) {
  if (std::ranges::find(partners, judge_) != partners.end()) return judge_;
  constexpr std::uint64_t kOffersPerTurn = 6;  // a partner may be busy with another's piece
  return partners[turn_++ / kOffersPerTurn % partners.size()];
}

void UplinkTrial::note_request(const NodeId& partner, std::uint64_t now_ms) {
  // A partner that has waited half a second for a piece stays away for longer than this.
  constexpr std::uint64_t kSoonMs = 5'000;
  is_passed_ |= partner == judge_ && now_ms <= asked_ms_ + kSoonMs;
  judge_ = partner;
  asked_ms_ = now_ms;
}

}  // namespace syncline::core
