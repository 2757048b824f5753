// Links that pass small packets and drop large ones, as one tunnel inside another can. Heartbeats
// keep such a link up, so only the age of the backlog shows that something is wrong.
#include "tests/sim/schedule_parts.h"

namespace syncline::sim {

Schedule with_choked_links(Schedule schedule) {
  Random random(Random(schedule.seed, 80).next());
  const std::size_t victim = random.below(schedule.nodes);
  const std::size_t place = random.below(schedule.steps.size() + 1);
  const bool chokes_all = random.chance(500);  // then all servers lag alike
  for (std::size_t a = 0; a < schedule.nodes; ++a) {
    for (std::size_t b = a + 1; b < schedule.nodes; ++b) {
      if (chokes_all || a == victim || b == victim)
        put_at(schedule, place, {0, a, Verb::choke, {}, {}, static_cast<std::int64_t>(b)});
    }
  }
  return schedule;
}

}  // namespace syncline::sim
