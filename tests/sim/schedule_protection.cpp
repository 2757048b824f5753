// Careful applications on all nodes make, fill, rename, move out and delete protected directories.
#include <fmt/format.h>

#include "tests/sim/schedule_parts.h"

namespace syncline::sim {
namespace {

struct ProtectionMaker {
  Random random;
  Schedule& out;
  std::vector<std::string> directories{}, files{};  // all that a step has named
  std::uint64_t at_ms = 0;
  unsigned names = 0;

  void add(std::size_t node, Verb verb, std::string path = "", std::string to = "",
           std::uint64_t number = 0) {
    out.steps.push_back(
        {at_ms, node, verb, std::move(path), std::move(to), static_cast<std::int64_t>(number)});
  }
  // Prefers the latest, which most likely still exist.
  const std::string& recent(const std::vector<std::string>& paths) {
    return paths[paths.size() - 1 - random.below(std::min<std::size_t>(paths.size(), 4))];
  }
  std::string new_name(bool is_nested) {
    return fmt::format("{}d{}", is_nested ? recent(directories) + '/' : "", ++names);
  }
  void upload(std::size_t node, const std::string& directory) {
    const std::uint64_t k = random.below(10);
    // The names sort before, between and after the rules.
    files.push_back(fmt::format("{}/{}{}.{}", directory, "-fz"[random.below(3)], ++names,
                                k == 0 ? "log" : "pdf"));
    if (k == 1 || k == 2) return add(node, Verb::hold, files.back(), "", random.below(9'000));
    add(node, Verb::write, files.back(), "", k == 3 ? 300'000 : random.between(20, 2'000));
  }
  void make_directory(std::size_t node) {
    static const std::vector<std::string> rules{".htaccess", ".htaccess", "web.config",
                                                "wEb.CONfig"};
    const bool is_nested = !directories.empty() && random.chance(400);
    const bool is_reused = !directories.empty() && random.chance(50);
    std::string path = is_reused ? recent(directories) : new_name(is_nested);
    if (is_nested && random.chance(500))
      add(node, Verb::mkdir, path);
    else
      add(node, random.chance(300) ? Verb::enclose : Verb::protect, path, random.pick(rules));
    for (std::uint64_t left = random.below(4); left > 0; --left) upload(node, path);
    directories.push_back(std::move(path));
  }
  void rename(std::size_t node) {
    const std::string from = recent(directories), to = new_name(random.chance(300));
    add(node, Verb::rename, from, to);
    for (const std::string& path : std::vector(directories)) {
      if (is_at_or_below(path, from)) directories.push_back(to + path.substr(from.size()));
    }
  }
  void close(std::size_t node) {
    const std::string directory = recent(directories);
    add(node, Verb::chmod, directory, "", 0700);
    upload(node, directory);
  }
  void replace(std::size_t node) {
    const std::string directory = recent(directories);
    add(node, random.chance(700) ? Verb::remove : Verb::move_out, directory);
    if (random.chance(500)) at_ms += random.below(3'000);
    add(node, Verb::mkdir, directory);
  }
  void disturb(std::size_t node) {
    const std::uint64_t peer = (node + random.between(1, out.nodes - 1)) % out.nodes;
    static const std::vector<Verb> verbs{Verb::cut,   Verb::cut,   Verb::mend,  Verb::mend,
                                         Verb::slow,  Verb::reset, Verb::crash, Verb::stop,
                                         Verb::start, Verb::start, Verb::start, Verb::rescan};
    const Verb verb = random.pick(verbs);
    add(node, verb, "", "", verb == Verb::crash ? random.below(30) : peer);
  }
  void step() {
    static const std::vector<std::uint64_t> pauses{1, 5, 30, 300, 3'000};
    at_ms += random.below(random.pick(pauses));
    const std::size_t node = random.below(out.nodes);
    const std::uint64_t k = random.below(100);
    if (k < 15 || files.empty()) return make_directory(node);
    if (k < 45) return upload(node, recent(directories));
    if (k < 48) return close(node);
    if (k < 55) return add(node, Verb::remove, recent(directories));
    if (k < 58) return replace(node);
    if (k < 63) return add(node, Verb::erode, recent(directories), "", random.below(450));
    if (k < 67) return add(node, Verb::move_out, recent(directories));
    if (k < 74) return rename(node);
    if (k < 77) return add(node, Verb::remove, recent(files));
    if (k < 79) return add(node, Verb::remove, recent(directories) + "/.htaccess");
    if (k < 86) return add(node, Verb::undelete, recent(random.chance(600) ? files : directories));
    disturb(node);
  }
};

}  // namespace

Schedule make_protection_schedule(std::uint64_t seed) {
  Schedule out;
  out.seed = seed;
  out.nodes = 2 + seed % 3;
  out.conditions.careful = out.conditions.history = 1;
  ProtectionMaker maker{Random(Random(seed, 73).next()), out};  // unlike its neighbours
  if (maker.random.chance(300)) out.conditions.job_us_max = 20'000;
  if (maker.random.chance(300)) out.conditions.latency_us_max = 50'000;
  if (out.nodes > 2 && maker.random.chance(200)) out.conditions.late_nodes = 1;
  maker.add(0, Verb::ignore, "", "*.log,");
  maker.add(0, Verb::settle);
  for (std::uint64_t left = maker.random.between(20, 50); left > 0; --left) maker.step();
  return out;
}

}  // namespace syncline::sim
