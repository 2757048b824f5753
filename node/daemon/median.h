#pragma once
#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

namespace syncline {

// Measurements that stand for a larger number of cases, in equal shares.
struct Samples {
  std::span<const std::uint64_t> sorted;
  std::uint64_t cases = 0;  // counts as at least sorted.size()
};

// Returns the lowest measurement that half of all cases do not exceed, or 0 if there is none.
inline std::uint64_t median_of(const std::vector<Samples>& groups) {
  const auto cases_up_to = [&](std::uint64_t value) {
    double cases = 0;
    for (const Samples& group : groups) {
      const auto count = std::ranges::upper_bound(group.sorted, value) - group.sorted.begin();
      if (count == 0) continue;
      const auto size = static_cast<double>(group.sorted.size());
      cases += static_cast<double>(count) * std::max(1.0, static_cast<double>(group.cases) / size);
    }
    return cases;
  };
  const double half = cases_up_to(UINT64_MAX) / 2;
  std::uint64_t low = 0, high = UINT64_MAX;
  while (low < high) {
    const std::uint64_t middle = low + (high - low) / 2;
    cases_up_to(middle) >= half ? high = middle : low = middle + 1;
  }
  return low;
}

}  // namespace syncline
