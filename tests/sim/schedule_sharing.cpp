// Files of several pieces, which their receivers pass on to each other (see BadOffers).
#include <fmt/format.h>

#include "tests/sim/schedule_parts.h"

namespace syncline::sim {

// Nothing else fails, so the IdlenessChecker objects if a node waits for another receiver.
static Schedule make_calm_sharing_schedule(Random& random, std::uint64_t seed) {
  Schedule out;
  out.seed = seed;
  out.nodes = random.between(3, 5);
  out.conditions.faultless = 1;
  for (int n = 0; n < 3; ++n) {
    const auto bytes = static_cast<std::int64_t>(random.between(300'000, 3'000'000));
    out.steps.push_back({5'000, 0, Verb::write, fmt::format("{}/{}", n % 2, n), {}, bytes});
  }
  return out;
}

Schedule make_sharing_schedule(std::uint64_t seed) {
  Random random(seed, 91);
  const bool is_calm = seed % 4 == 0;
  Schedule out = is_calm ? make_calm_sharing_schedule(random, seed) : make_schedule(seed);
  out.conditions.bad_offers = 1;
  // On a faster line, a node requests a whole file before the first offer arrives.
  out.conditions.rate_bytes_ms = random.between(1'000, 4'000);
  for (int n = 0; !is_calm && n < 3; ++n) {
    const auto bytes = static_cast<std::int64_t>(random.between(1'000'000, 3'000'000));
    const std::string path =
        random.chance(500) ? random.pick(sim::kPaths) : fmt::format("big{}", n);
    put_in_anywhere(random, out, {0, 0, Verb::write, path, {}, bytes});
  }
  return out;
}

}  // namespace syncline::sim
