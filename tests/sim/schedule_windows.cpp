// Turns a schedule of any profile into one of a mixed Linux and Windows cluster.
#include "tests/sim/schedule_parts.h"

namespace syncline::sim {
namespace {

// Returns one of kPaths with a capital letter.
std::string in_other_case(Random& random, std::string path) {
  char& letter = random.chance(500) ? path.front() : path.back();
  if (letter >= 'a' && letter <= 'z') letter = static_cast<char>(letter - 'a' + 'A');
  return path;
}

void vary_name(Random& random, std::string& path) {
  static const std::vector<std::string> unsupported = {"a:b", "d/nul.txt", "e.", "e./a"};
  const std::uint64_t k = random.below(100);
  if (k < 12) path = in_other_case(random, path);
  if (k >= 96) path = random.pick(unsupported);
}

// Returns a step that concerns what `earlier` has worked on.
Step follow_up(Random& random, const Step& earlier) {
  Step step;
  step.path = earlier.path;
  const std::uint64_t k = random.below(100);
  if (k < 45) {
    step.verb = Verb::lock;
    step.number = static_cast<std::int64_t>(random.between(1, 12'000));
  } else if (k < 65) {
    step.verb = Verb::rename;
    step.to = in_other_case(random, step.path);
  } else if (k < 85) {
    step.verb = Verb::chmod;
    step.number = 0750;
  } else {
    step.verb = Verb::chown;
    step.number = 1000;
  }
  return step;
}

}  // namespace

Schedule with_windows(Schedule schedule) {
  Random random(schedule.seed, 60);
  Conditions& conditions = schedule.conditions;
  // The checkers compare all trees with that of the first node that sends and receives.
  std::size_t reference = 0;
  while (conditions.send_only == reference + 1 || conditions.receive_only == reference + 1)
    ++reference;
  while (conditions.windows == 0)
    conditions.windows = random.below(1u << schedule.nodes) & ~(1u << reference);
  conditions.owners = 0;  // there, everything belongs to one user
  const bool varies_names = random.chance(600);
  for (std::size_t i = schedule.steps.size(); i-- > 0;) {
    Step& step = schedule.steps[i];
    if (step.verb >= Verb::unpack) continue;
    if (varies_names) vary_name(random, step.verb == Verb::rename ? step.to : step.path);
    if (!random.chance(200)) continue;
    Step next = follow_up(random, step);
    next.node = random.below(schedule.nodes);
    put_at(schedule, random.between(i + 1, schedule.steps.size()), std::move(next));
  }
  return schedule;
}

}  // namespace syncline::sim
