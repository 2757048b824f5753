#include <fmt/format.h>

#include "tests/sim/schedule_parts.h"

namespace syncline::sim {

// Each kind of burst is larger than the budgets that it meets: 48 MiB of transfers, a peer's credit
// in bytes and in requests, and 4,096 tasks.
static void add_burst(Random& random, Schedule& out, std::size_t node, std::uint64_t at_ms) {
  const std::string directory = fmt::format("burst{}", out.steps.size());
  const auto add = [&](Verb verb, std::string path, std::uint64_t number) {
    out.steps.push_back(
        {at_ms, node, verb, std::move(path), {}, static_cast<std::int64_t>(number)});
  };
  constexpr std::array<std::pair<std::uint64_t, std::uint64_t>, 3> sizes{
      {{200'000, 600'000}, {300'000, 4'000'000}, {3'000'000, 4'000'000}}};
  const std::uint64_t kind = (out.seed + out.steps.size()) % (sizes.size() + 1);
  if (kind == sizes.size()) return add(Verb::unpack, directory, 4'500);
  if (random.chance(300)) add(Verb::write, directory + "/video", 20'000'000);
  for (std::uint64_t bytes = 0; bytes < (64 << 20);) {
    const std::uint64_t size = random.between(sizes[kind].first, sizes[kind].second);
    add(Verb::write, fmt::format("{}/{}", directory, bytes), size);
    bytes += size;
  }
}

Schedule make_burst_schedule(std::uint64_t seed) {
  Schedule out;
  out.seed = seed;
  out.nodes = 2 + seed % 6;
  Random random(seed, 60);
  Conditions& conditions = out.conditions;
  conditions.faultless = 1;
  conditions.lane_bytes_max = 20 << 20;  // as in the daemon
  if (random.chance(400)) {
    conditions.latency_us_min = 20'000;
    conditions.latency_us_max = 50'000;
  }
  if (random.chance(400)) conditions.rate_bytes_ms = 10'000;
  if (random.chance(300)) conditions.job_us_max = 20'000;
  conditions.late_nodes = random.below(std::min<std::size_t>(out.nodes, 3));
  const std::size_t early = out.nodes - conditions.late_nodes;
  add_burst(random, out, random.below(early), 5'000);
  if (random.chance(300)) add_burst(random, out, random.below(early), 5'200);
  const std::uint64_t join_ms = random.between(5'200, 9'000);
  for (std::size_t node = early; node < out.nodes; ++node)
    out.steps.push_back({join_ms, node, Verb::start, {}, {}, 0});
  out.steps.push_back({join_ms, 0, Verb::settle, {}, {}, 0});
  return out;
}

}  // namespace syncline::sim
