// Adds bit rot and failing disk operations to ordinary schedules.
#include <algorithm>

#include "tests/sim/schedule_parts.h"

namespace syncline::sim {
namespace {

void add_rot(Random& random, Schedule& out) {
  // After a power loss or a kill during an apply, bit rot cannot be told from a write.
  std::erase_if(out.steps, [](const Step& s) {
    return s.verb == Verb::power || (s.verb == Verb::crash && s.number > 0);
  });
  for (std::uint64_t i = random.between(3, 12); i > 0; --i) {
    Step s;
    s.verb = Verb::rot;
    s.path = random.pick(kPaths);
    put_in_anywhere(random, out, std::move(s));
  }
  for (std::uint64_t i = random.below(4); i > 0; --i) {
    Step s;
    s.verb = Verb::verify;
    put_in_anywhere(random, out, std::move(s));
  }
}

void add_glitches(Random& random, Schedule& out) {
  for (std::uint64_t i = random.below(10); i > 0; --i) {
    Step s;
    s.verb = i % 2 == 0 ? Verb::crash : Verb::start;
    if (s.verb == Verb::crash) s.number = static_cast<std::int64_t>(random.between(1, 30));
    put_in_anywhere(random, out, std::move(s));
  }
  for (std::uint64_t i = random.between(3, 15); i > 0; --i) {
    Step s;
    s.verb = Verb::glitch;
    s.number = static_cast<std::int64_t>(random.between(1, 40));
    put_in_anywhere(random, out, std::move(s));
  }
}

// Adds the steps that stress error handling most: type changes, full disks and dropped conflicts.
void add_changes(Random& random, Schedule& out) {
  const std::vector<Verb> verbs = {Verb::to_dir, Verb::to_file, Verb::to_file,
                                   Verb::mkdir,  Verb::symlink, Verb::symlink,
                                   Verb::remove, Verb::drop,    Verb::full};
  for (std::uint64_t i = random.between(5, 20); i > 0; --i) {
    Step s;
    s.verb = random.pick(verbs);
    s.path = random.pick(kPaths);
    if (s.verb == Verb::symlink) s.to = random.chance(500) ? "a" : "c";
    if (s.verb == Verb::full) s.number = static_cast<std::int64_t>(random.between(1, 3'000));
    put_in_anywhere(random, out, std::move(s));
  }
}

}  // namespace

Schedule make_outage_schedule(std::uint64_t seed) {
  Schedule out = make_schedule(seed);
  Random random(seed, 9);  // independent of the base schedule
  for (std::uint64_t i = random.between(2, 6); i > 0; --i) {
    Step s;
    s.verb = Verb::power;
    s.number = static_cast<std::int64_t>(random.below(30));
    put_in_anywhere(random, out, std::move(s));
    s = {};
    s.verb = Verb::start;
    put_in_anywhere(random, out, std::move(s));
  }
  return out;
}

Schedule make_bad_disk_schedule(std::uint64_t seed) {
  Schedule out = make_schedule(seed);
  Random random(seed, 7);  // independent of the base schedule
  const std::uint64_t kind = random.below(3);
  if (kind == 0) {
    add_rot(random, out);
    return out;
  }
  add_glitches(random, out);
  add_changes(random, out);
  if (kind == 1) return out;
  out.conditions.no_exchange = 1;
  // An application's rename within the apply is lost there (storage/folder/apply.h).
  out.conditions.ambush_per_mille = 0;
  std::erase_if(out.steps, [](const Step& s) { return s.verb == Verb::ambush; });
  return out;
}

}  // namespace syncline::sim
