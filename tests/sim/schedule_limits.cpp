// Small queues, and bulk operations that fill them. FoundationDB's simulator varies its knobs in
// the same way, because a schedule that reached the real limits would take too long.
#include <fmt/format.h>

#include <span>

#include "tests/sim/schedule_parts.h"

namespace syncline::sim {
namespace {

constexpr std::uint64_t kMaxBulkFiles = 10;
// Further knobs are drawn after the steps, so that adding one leaves the steps of all seeds alone.
constexpr std::size_t kKnobsBeforeSteps = 11;

// Returns one operation on all files of `directory`. Updates `directory` if the files move.
std::vector<Step> bulk_operation(Random& random, std::string& directory, std::uint64_t files) {
  static const std::vector<Verb> kBulkVerbs = {Verb::chmod,  Verb::write,  Verb::sneak, Verb::touch,
                                               Verb::rename, Verb::rename, Verb::remove};
  const Verb verb = random.pick(kBulkVerbs);
  const std::string from = directory;
  if (verb == Verb::rename) directory += 'x';
  if (verb == Verb::rename && random.chance(300)) return {{0, 0, verb, from, directory, 0}};
  std::vector<Step> steps;
  for (std::uint64_t n = 0; n < files; ++n) {
    const std::string to = verb == Verb::rename ? fmt::format("{}/f{}", directory, n) : "";
    const std::int64_t number = verb == Verb::chmod ? 0640 : verb == Verb::write ? 200 : 0;
    steps.push_back({0, 0, verb, fmt::format("{}/f{}", from, n), to, number});
  }
  return steps;
}

// Half of the operations follow the previous one at once, before its files have been read.
void add_bulk_operations(Random& random, Schedule& out) {
  const std::uint64_t files = random.between(3, kMaxBulkFiles);
  std::string directory = "m";
  std::size_t node = random.below(out.nodes), place = random.below(out.steps.size() / 2 + 1);
  put_at(out, place++, {0, node, Verb::unpack, directory, {}, static_cast<std::int64_t>(files)});
  for (std::uint64_t left = random.between(2, 5); left > 0; --left) {
    if (random.chance(500)) place = random.between(place, out.steps.size());
    if (random.chance(200)) node = random.below(out.nodes);
    for (Step& step : bulk_operation(random, directory, files)) {
      step.node = node;
      put_at(out, place++, std::move(step));
    }
  }
}

}  // namespace

Schedule with_small_limits(Schedule schedule) {
  // Neighbouring seeds share most numbers of a stream, so the seed is scrambled first.
  Random random(Random(schedule.seed, 70).next());
  const auto draw = [&](std::span<const QueueKnob> knobs) {
    for (const QueueKnob& knob : knobs) {
      if (random.chance(500))
        schedule.conditions.queues.*knob.field = random.between(1, knob.small);
    }
  };
  draw(std::span(kQueueKnobs).first(kKnobsBeforeSteps));
  add_bulk_operations(random, schedule);
  draw(std::span(kQueueKnobs).subspan(kKnobsBeforeSteps));
  return schedule;
}

}  // namespace syncline::sim
