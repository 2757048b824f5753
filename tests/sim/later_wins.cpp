#include "tests/sim/later_wins.h"

#include <fmt/format.h>

#include "tests/sim/random.h"

namespace syncline::sim {
namespace {

using PathWrites = std::vector<const Write*>;  // of one path, the oldest first

// Returns by how much a change up to that time may be dated wrongly, compared with another node's.
std::uint64_t dating_error_us(const Conditions& conditions, std::uint64_t at_us) {
  constexpr std::uint64_t kRoundingUs = 5'000;
  const std::uint64_t clock_us =
      conditions.skew_ms_max * 1000 + at_us / 1000 * conditions.drift_ppm_max / 1000;
  return 2 * clock_us + conditions.watch_us_max + kRoundingUs;
}

// Returns whether the node was told of the write at once, and had no reason to forget when.
bool has_reliable_date(const World& world, const Write& w) {
  static const std::set<Verb> faults{Verb::lose, Verb::full, Verb::broken, Verb::glitch, Verb::rot};
  const auto hides_date = [&](const Step& step) {
    return step.verb == Verb::clock || (step.node == w.node && faults.contains(step.verb));
  };
  const auto since = world.watched_since_us.find(w.node);
  return since != world.watched_since_us.end() && since->second < w.at_us && !w.unwatched &&
         !w.forgiven && !w.lost && !w.racing && !w.unpublished && !w.restored &&
         std::ranges::none_of(world.schedule.steps, hides_date);
}

bool has_equal_data(const std::optional<State>& a, const std::optional<State>& b) {
  if (!a || !b) return !a && !b;
  return a->type == b->type && a->content == b->content && a->target == b->target;
}

// Returns whether `last` puts back what its node had before, or removes a file that was never
// closed. If the node has read nothing in between, it sees no change.
bool may_be_no_change(const History& history, const PathWrites& writes, const Write& last) {
  if (!last.after && last.before && !history.was_written(last.path, *last.before)) return true;
  return std::ranges::any_of(writes, [&](const Write* w) {
    return w->node == last.node && has_equal_data(w->before, last.after);
  });
}

void check_last_write(World& world, const PathWrites& writes, const std::optional<State>& shown) {
  const Write& last = *writes.back();
  // A directory with files in it stays, whatever the dates are.
  if (shown && shown->type == FileType::directory) return;
  if (has_equal_data(last.after, shown) || last.unfinished || !has_reliable_date(world, last) ||
      may_be_no_change(world.history, writes, last))
    return;
  const Write* winner = nullptr;
  for (const Write* w : writes) {
    if (w->after && w->after->type == FileType::directory) return;
    if (!has_equal_data(w->after, shown)) continue;
    if (!has_reliable_date(world, *w)) return;
    winner = w;
  }
  if (!winner || winner->node == last.node ||
      winner->at_us + dating_error_us(world.conditions, last.at_us) >= last.at_us)
    return;
  const auto text = [&](const Write& w) {
    return fmt::format("{} of n{} at {:.6f} s", world.history.describe(w.after), w.node,
                       static_cast<double>(w.at_us) / 1e6);
  };
  world.violation(kLaterWinsChecker,
                  fmt::format("{}: {} has won against {}", last.path, text(*winner), text(last)));
}

}  // namespace

void check_later_wins(World& world, const Tree& tree, const Exemptions& exemptions) {
  std::map<std::string, PathWrites> by_path;
  for (const Write& w : world.history.writes()) {
    if (!w.only_attributes) by_path[w.path].push_back(&w);
  }
  for (const auto& [path, writes] : by_path) {
    if (exemptions.was_ignored(path) || world.history.has_stand_in(path)) continue;
    const auto at = tree.find(path);
    check_last_write(world, writes,
                     at == tree.end() ? std::nullopt : std::optional(at->second.state));
  }
}

Schedule make_overlap_schedule(std::uint64_t seed) {
  constexpr std::int64_t kFiles = 60;
  Random random(seed, 61);
  Schedule out;
  out.seed = seed;
  Conditions& conditions = out.conditions;
  conditions.rate_bytes_ms = 100;
  conditions.window_bytes = 10'000;
  conditions.queues.running_reads = 2;
  conditions.job_us_max = random.between(1'000, 50'000);
  conditions.skew_ms_max = random.below(50);
  out.steps = {{0, 0, Verb::unpack, "a", "", kFiles},
               {0, 0, Verb::unpack, "b", "", kFiles},
               {0, 0, Verb::settle, "", "", 0},
               {0, 0, Verb::unpack, "a", "", kFiles}};
  static const std::vector<Verb> jobs{Verb::unpack, Verb::remove, Verb::rename};
  const Verb job = random.pick(jobs);
  out.steps.push_back({0, 0, job, "b", job == Verb::rename ? "c" : "", kFiles});
  static const std::vector<Verb> edits{Verb::write, Verb::save, Verb::remove};
  for (std::uint64_t at_ms = 0; at_ms < 3'000; at_ms += random.below(200)) {
    const char directory = "abc"[random.below(3)];
    const std::string path = fmt::format("{}/f{}", directory, kFiles - random.between(1, 10));
    out.steps.push_back({at_ms, random.below(out.nodes), random.pick(edits), path, "", 100});
  }
  return out;
}

}  // namespace syncline::sim
