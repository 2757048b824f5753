// Schedules in which each write is followed at once by a request on another node.
#include <algorithm>

#include "tests/sim/random.h"
#include "tests/sim/schedule.h"

namespace syncline::sim {
namespace {

constexpr std::uint64_t kMovingClients = 3;  // each node also has one client that stays

// Returns the faults and the application's steps of a common schedule. Most paths get one writer.
// A disk that fails makes paths stuck, for which no barrier waits.
Schedule with_own_paths(std::uint64_t seed, Random& random) {
  Schedule out = make_fair(make_schedule(seed));
  std::erase_if(out.steps, [](const Step& step) {
    return step.verb == Verb::full || step.verb == Verb::broken || step.verb == Verb::lose ||
           step.verb == Verb::clock;
  });
  for (Step& step : out.steps) {
    step.at_ms += 8'000;  // the nodes are ready by then
    if (step.verb == Verb::crash && random.chance(300)) step.verb = Verb::power;
    if (step.verb >= Verb::ambush || random.chance(100)) continue;
    const std::string own = "of" + std::to_string(step.node) + "/";
    step.path = own + step.path;
    if (step.verb == Verb::rename) step.to = own + step.to;
  }
  if (random.chance(800)) {  // on slow machines most readers give up, and nothing is promised
    out.conditions.latency_us_min = 100;
    out.conditions.latency_us_max = random.between(200, 40'000);
    out.conditions.rate_bytes_ms = 100'000;
    out.conditions.job_us_max = random.between(1, 30'000);
  }
  return out;
}

}  // namespace

Schedule make_barrier_schedule(std::uint64_t seed) {
  Random random(seed, 54);
  Schedule out = with_own_paths(seed, random);
  const auto add = [&](const Step& after, Verb verb, std::size_t node, std::uint64_t number) {
    const std::string path = verb == Verb::chunk ? "upload" + std::to_string(random.below(2)) : "";
    out.steps.push_back({after.at_ms, node, verb, path, "", static_cast<std::int64_t>(number)});
  };
  for (const Step& step : std::exchange(out.steps, {})) {
    out.steps.push_back(step);
    const std::size_t node = random.below(out.nodes);
    const std::uint64_t mover = random.below(kMovingClients);
    add(step, Verb::request, node, 10 * mover + random.below(3));
    if (random.chance(500))
      add(step, Verb::request, node, 10 * (kMovingClients + node) + random.below(3));
    if (step.verb < Verb::ambush && random.chance(300))
      out.steps.push_back({step.at_ms, node, Verb::job, random.chance(500) ? step.path : ".", ""});
    if (random.chance(15)) add(step, Verb::drain, node, 0);
    if (!random.chance(500)) continue;
    const std::uint64_t bytes =
        random.chance(850) ? random.between(1, 5'000) : random.between(100'000, 300'000);
    add(step, Verb::chunk, random.below(out.nodes), bytes);
  }
  // A few files then make a burst.
  if (random.chance(300)) out.conditions.window_bytes = random.between(1, 20'000);
  return out;
}

}  // namespace syncline::sim
