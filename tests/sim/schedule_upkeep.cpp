// Routine work on one node while another one writes. No two writes are concurrent.
#include "tests/sim/schedule_parts.h"

namespace syncline::sim {
namespace {

constexpr std::int64_t kUpkeepImportFiles = 20, kUpkeepFullDiskMs = 20'000;

struct UpkeepMaker {
  Random random;
  Schedule& out;
  std::size_t writer = 0, serviced = 0;
  std::uint64_t at_ms = 0;

  void add(std::size_t node, Verb verb, std::string path = "", std::string to = "",
           std::int64_t number = 0) {
    out.steps.push_back({at_ms, node, verb, std::move(path), std::move(to), number});
  }
  void choose_nodes() {
    add(0, Verb::agree);
    writer = random.below(out.nodes);
    serviced = (writer + random.between(1, out.nodes - 1)) % out.nodes;
  }
  void write_some() {
    static const std::vector<Verb> verbs{Verb::write,  Verb::write,  Verb::save,
                                         Verb::append, Verb::remove, Verb::rename};
    for (std::uint64_t left = random.between(3, 12); left > 0; --left) {
      at_ms += random.below(300);
      const Verb verb = random.pick(verbs);
      const std::string path = random.pick(kPaths), to = random.pick(kPaths);
      add(writer, verb, path, verb == Verb::rename ? to : "",
          static_cast<std::int64_t>(random.between(20, 5'000)));
    }
  }

  void rename_beside_a_pause() {
    choose_nodes();
    add(serviced, random.chance(700) ? Verb::pause : Verb::full, "", "", kUpkeepFullDiskMs);
    add(writer, Verb::unpack, "incoming", "", kUpkeepImportFiles);
    at_ms += random.below(5'000);
    add(writer, Verb::rename, "incoming", "gallery");
    at_ms += random.below(5'000);
    add(serviced, Verb::unpause);
    add(0, Verb::agree);
    add(0, Verb::alarms);
  }
  void move_beside_writes() {
    choose_nodes();
    write_some();
    // A simulated node connects only after its scan. With a pause, that scan meets newer versions.
    if (random.chance(500)) add(serviced, Verb::pause);
    write_some();
    add(serviced, random.chance(700) ? Verb::stop : Verb::crash);
    add(serviced, Verb::new_disk);
    write_some();
    add(serviced, Verb::start);
    if (random.chance(300)) {
      at_ms += random.below(20);
      add(serviced, Verb::crash);
      add(serviced, Verb::start);
    }
    write_some();
    add(0, Verb::agree);
    add(0, Verb::conflicts);
  }
};

}  // namespace

Schedule make_upkeep_schedule(std::uint64_t seed) {
  Schedule out;
  out.seed = seed;
  out.nodes = 2 + seed % 3;
  out.conditions.history = 1;
  out.conditions.mass_change_files = kUpkeepImportFiles;
  UpkeepMaker maker{Random(seed, 71), out};
  if (maker.random.chance(300)) out.conditions.job_us_max = 20'000;
  maker.rename_beside_a_pause();
  for (std::uint64_t left = maker.random.between(1, 2); left > 0; --left)
    maker.move_beside_writes();
  return out;
}

}  // namespace syncline::sim
