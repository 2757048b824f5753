#include "node/replica/contents/share_plan.h"

#include <algorithm>
#include <tuple>

#include "node/replica/base/env.h"
#include "node/replica/contents/sharing_thresholds.h"
#include "protocol/check.h"
#include "protocol/limits.h"

namespace syncline::core {

static std::uint64_t leading_number(const Hash128& hash) {
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < sizeof number; ++i) number = number << 8 | hash.bytes[i];
  return number;
}

SharePlan::SharePlan(const Hash128& content, const NodeId& self)
    : first_owner_(leading_number(content) >> 32),
      salt_(leading_number(unkeyed_hash(to_hex(content) + to_hex(self))) | 1) {}

// Each receiver goes through its share from the front, so the first piece that nobody has offered
// is probably on its way to its owner. The others' pieces are therefore taken in a scattered order.
PieceChoice SharePlan::choose(std::uint64_t from, std::uint64_t to, std::size_t count,
                              const Share& share, const Offers::Pieces& offers) const {
  PieceChoice choice;
  std::vector<std::tuple<PieceClaim, bool, std::uint64_t, std::uint64_t>> others;
  for (auto offset = from; offset < to && choice.offsets.size() < count;
       offset += limits::range_bytes) {
    if (taken.contains(offset)) continue;
    const std::uint64_t piece = offset / limits::range_bytes;
    const bool is_expected = expected.contains(offset);
    const bool is_offered = is_expected || offers.contains(offset);
    if (!is_offered && (first_owner_ + piece) % share.receivers == share.index) {
      choice.offsets.push_back(offset);
    } else if (choice.offsets.empty()) {
      others.emplace_back(is_offered ? PieceClaim::offered : PieceClaim::unoffered, is_expected,
                          (piece + 1) * salt_, offset);
    }
  }
  if (!choice.offsets.empty()) return choice;
  CHECK(!others.empty());
  const auto end = others.begin() + static_cast<std::ptrdiff_t>(std::min(count, others.size()));
  std::partial_sort(others.begin(), end, others.end());
  choice.claim = std::get<PieceClaim>(others.front());
  for (auto at = others.begin(); at != end && std::get<PieceClaim>(*at) == choice.claim; ++at)
    choice.offsets.push_back(std::get<3>(*at));
  return choice;
}

// The salt scatters the files in the same way as their pieces.
std::uint64_t SharePlan::passing(PieceClaim claim) const {
  constexpr std::uint64_t kPerClaim = kMaxPassing / 3;
  if (claim == PieceClaim::own) return 0;
  return static_cast<std::uint64_t>(claim) * kPerClaim + (salt_ >> 32) % kPerClaim;
}

}  // namespace syncline::core
