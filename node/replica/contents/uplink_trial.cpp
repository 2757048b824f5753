#include "node/replica/contents/uplink_trial.h"

#include <algorithm>

#include "node/replica/contents/sharing_thresholds.h"

namespace syncline::core {

// The partners take turns until one asks, because some never do, such as those with a full disk.
NodeId UplinkTrial::choose(const std::vector<NodeId>& partners) {
  if (std::ranges::find(partners, judge_) != partners.end()) return judge_;
  return partners[turn_++ / kOffersPerTurn % partners.size()];
}

void UplinkTrial::note_request(const NodeId& partner, std::uint64_t now_ms) {
  is_passed_ |= partner == judge_ && now_ms <= asked_ms_ + kSoonMs;
  judge_ = partner;
  asked_ms_ = now_ms;
}

}  // namespace syncline::core
