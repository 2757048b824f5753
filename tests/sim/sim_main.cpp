// The simulator's command line (scripts/sim, scripts/sim soak).
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <ctime>
#include <fstream>
#include <functional>
#include <iterator>

#include "tests/sim/elastic.h"
#include "tests/sim/later_wins.h"
#include "tests/sim/rules.h"

namespace {

using namespace syncline::sim;

struct Totals {
  std::uint64_t runs = 0, failures = 0, steps = 0, writes = 0, conflicts = 0, crashes = 0,
                ambushes = 0, renames = 0, messages = 0, losses = 0, kept_versions = 0, rewinds = 0,
                holds = 0, enlarged_disks = 0, unverified_disks = 0;
  std::uint64_t seen_after_barriers = 0, chunks = 0, refused_chunks = 0;
  std::uint64_t rollbacks = 0, agreed_paths = 0, ended_sessions = 0;
  std::uint64_t shared_pieces = 0, bad_offers = 0, bad_pieces = 0;
  std::map<Safeguard, std::uint64_t> safeguards;  // the schedules in which each has acted

  void add(const Outcome& o) {
    seen_after_barriers += o.stats.seen_after_barriers;
    chunks += o.stats.chunks;
    refused_chunks += o.stats.refused_chunks;
    rollbacks += o.stats.rollbacks;
    agreed_paths += o.stats.agreed_paths;
    ended_sessions += o.stats.ended_sessions;
    shared_pieces += o.stats.shared_pieces;
    bad_offers += o.stats.bad_offers;
    bad_pieces += o.stats.bad_pieces;
    for (const Safeguard safeguard : o.stats.safeguards) ++safeguards[safeguard];
    ++runs;
    kept_versions += o.stats.kept_versions;
    rewinds += o.stats.rewinds;
    holds += o.stats.holds;
    enlarged_disks += o.stats.enlarged_disks;
    unverified_disks += o.stats.unverified_disks;
    failures += !o.violations.empty();
    losses += o.stats.losses > 0;
    steps += o.stats.steps;
    writes += o.stats.writes;
    conflicts += o.stats.conflicts;
    crashes += o.stats.crashes;
    ambushes += o.stats.ambushes;
    renames += o.stats.renames;
    messages += o.stats.messages;
  }
};

int print_outcome(const Outcome& o) {
  for (const std::string& line : o.trace) fmt::print("{}\n", line);
  for (const Violation& v : o.violations) fmt::print("{}: {}\n", v.checker, v.text);
  return o.violations.empty() ? 0 : 1;
}

// Prints the cost of each tenth, which must not grow.
int run_replacements(std::size_t count) {
  const std::size_t part = std::max<std::size_t>(count / 10, 1);
  std::clock_t last = std::clock();
  return print_outcome(simulate_replacements(Schedule{}, count, [&](std::size_t done) {
    if (done % part != 0) return;
    const std::clock_t before = std::exchange(last, std::clock());
    fmt::print("{} replacements; the last {} took {:.1f} CPU seconds\n", done, part,
               static_cast<double>(last - before) / CLOCKS_PER_SEC);
    std::fflush(stdout);
  }));
}

int run_one(const Schedule& schedule, bool trace) {
  if (!trace) {
    fmt::print("{}", report(schedule));
    return simulate(schedule).violations.empty() ? 0 : 1;
  }
  fmt::print("{}", to_text(schedule));
  return print_outcome(simulate(schedule, true));
}

volatile std::sig_atomic_t interrupted = 0;  // the totals are still printed

using Make = std::function<Schedule(std::uint64_t seed)>;
using Run = std::function<Outcome(std::uint64_t seed)>;

int run_many(const Run& run, std::uint64_t first, std::uint64_t count, double minutes,
             std::uint64_t failures_max) {
  using clock = std::chrono::steady_clock;
  const auto begin = clock::now();
  Totals totals;
  for (std::uint64_t seed = first;; ++seed) {
    const double seconds = std::chrono::duration<double>(clock::now() - begin).count();
    if (interrupted != 0 || (minutes > 0 ? seconds >= minutes * 60 : seed >= first + count)) break;
    const Outcome o = run(seed);
    totals.add(o);
    if (o.violations.empty()) continue;
    fmt::print("seed {}: {}: {}\n", seed, o.violations.front().checker, o.violations.front().text);
    std::fflush(stdout);
    if (totals.failures >= failures_max) break;
  }
  const double seconds = std::chrono::duration<double>(clock::now() - begin).count();
  fmt::print(
      "{} schedules from seed {} in {:.1f} s: {} failed, {} lost something that was not synced "
      "when power failed; {} replica steps, {} writes, {} conflicts, {} "
      "crashes, {} ambushes, {} directories moved, {} messages\n",
      totals.runs, first, seconds, totals.failures, totals.losses, totals.steps, totals.writes,
      totals.conflicts, totals.crashes, totals.ambushes, totals.renames, totals.messages);
  if (totals.kept_versions > 0)
    fmt::print("checked {} kept versions and {} rewinds\n", totals.kept_versions, totals.rewinds);
  if (totals.seen_after_barriers > 0)
    fmt::print("checked {} paths after barriers and {} appended chunks; {} chunks were refused\n",
               totals.seen_after_barriers, totals.chunks, totals.refused_chunks);
  if (totals.rollbacks > 0)
    fmt::print("checked {} agreed paths across {} rollbacks\n", totals.agreed_paths,
               totals.rollbacks);
  if (totals.ended_sessions > 0) fmt::print("checked {} ended sessions\n", totals.ended_sessions);
  if (totals.shared_pieces > 0)
    fmt::print("receivers passed on {} pieces; {} of them and {} offers were spoilt\n",
               totals.shared_pieces, totals.bad_pieces, totals.bad_offers);
  for (const auto& [safeguard, schedules] : totals.safeguards)
    fmt::print("the safeguard \"{}\" acted in {} schedules\n", name_of(safeguard), schedules);
  if (totals.holds > 0)
    fmt::print(
        "{} nodes held changes; dry runs asked for {} larger disks; {} that they doubted ran "
        "full\n",
        totals.holds, totals.enlarged_disks, totals.unverified_disks);
  return totals.failures == 0 ? 0 : 1;
}

struct Choice {
  const char* flag;
  const char* what;
  Schedule (*make)(std::uint64_t seed);
  bool chosen = false;
};
std::array profiles = {
    Choice{"--rare", "with old images, copied machines, joins, weaker disks, clocks years behind",
           make_rare_schedule},
    Choice{"--wide", "five to seven nodes, not three to five", make_wide_schedule},
    Choice{"--requests", "with waits, fetch on miss, and nodes and folders out of service",
           make_requests_schedule},
    Choice{"--held", "with ignore rules, and nodes that only send or only receive",
           make_held_schedule},
    Choice{"--large", "with files that travel as deltas, and are changed in part",
           make_large_schedule},
    Choice{"--bad-disks", "with files that rot, and disks that fail now and then",
           make_bad_disk_schedule},
    Choice{"--members", "with members that leave, are evicted, or join with files of before",
           make_members_schedule},
    Choice{"--outages", "with power that fails again and again", make_outage_schedule},
};

}  // namespace

int main(int argc, char** argv) {
  CLI::App app("Runs simulated clusters and judges them.");
  std::uint64_t seed = 0, first = 1, count = 2000, failures = 10, rewinds = 0;
  double minutes = 0;
  bool trace = false, fair = false, mixed = false, history = false, strict = false, windows = false;
  bool barriers = false, intruders = false, rollbacks = false, small_limits = false;
  bool bursts = false, hostile = false, elastic = false, many_logs = false, choked = false;
  bool absences = false, overlaps = false, upkeep = false, sharing = false, protection = false;
  std::size_t events = 1000, replacements = 0;
  bool rules = false;
  std::string file, without;
  auto* one = app.add_option("--seed", seed, "run this seed; shrink and explain it if it fails");
  auto* saved =
      app.add_option("--file", file, "run this schedule; with --count, under so many other seeds");
  app.add_flag("--rules", rules, "list the rules that it reaches or guards")->needs(saved);
  app.add_option("--without", without, "switch this rule off, to find a schedule that guards it");
  app.add_flag("--trace", trace, "print everything that happens, do not shrink");
  app.add_flag("--fair", fair,
               "no loss of power, no application that writes in the midst of an apply");
  app.add_flag("--strict", strict,
               "count as a failure, too, what had not been synced when power failed and is lost "
               "though the disk had kept it");
  for (Choice& profile : profiles) app.add_flag(profile.flag, profile.chosen, profile.what);
  app.add_flag("--mixed", mixed, "each of these profiles, and the common one, in turn");
  app.add_flag("--bursts", bursts,
               "instead of a profile: no faults, but more than any queue holds");
  app.add_flag("--overlaps", overlaps, "instead of a profile: edits of files that wait in a burst");
  app.add_flag("--barriers", barriers, "instead of a profile: requests and uploads in chunks");
  app.add_flag("--rollbacks", rollbacks, "instead of a profile: disks and machines go back");
  app.add_flag("--upkeep", upkeep, "instead of a profile: new disks, and pauses beside renames");
  app.add_flag("--protection", protection, "instead of a profile: protected directories");
  app.add_flag("--sharing", sharing, "instead of a profile: large files, and unreliable offers");
  app.add_flag("--absences", absences,
               "instead of a profile: sessions, and servers that are away for hours or months");
  app.add_flag("--hostile", hostile, "only this: small disks, and one hostile application");
  app.add_flag("--elastic", elastic, "only this: ephemeral servers that come and go");
  app.add_flag("--intruders", intruders, "only this: revocations, evictions and old keys");
  app.add_option("--events", events, "with --elastic: how many scale events each seed has");
  app.add_option("--replacements", replacements, "only this: the cost of so many new servers");
  app.add_flag("--windows", windows, "with any profile: some nodes have Windows disks");
  app.add_flag("--small-limits", small_limits,
               "with any profile: each seed shrinks some queues, and has bulk operations");
  app.add_flag("--choked", choked, "with any profile: some links stay up, but carry no data");
  app.add_flag("--many-logs", many_logs, "with any profile: nodes catch up as in an old cluster");
  app.add_flag("--history", history, "keep past versions, and rewind; --mixed does so too");
  app.add_option("--rewinds", rewinds,
                 "end every schedule with so many rounds of damage and rewind");
  app.add_option("--from", first, "first seed of many");
  auto* many = app.add_option("--count", count, "how many seeds");
  app.add_option("--minutes", minutes, "go on for so long instead");
  app.add_option("--failures", failures, "stop after so many failures");
  CLI11_PARSE(app, argc, argv);
  const RuleWatch watch(without);
  if (!file.empty()) {
    std::ifstream in(file);
    auto schedule = parse_schedule(std::string(std::istreambuf_iterator<char>(in), {}));
    if (schedule) schedule->strict = strict || rules;  // as in the scenario's test
    if (schedule && rules) {
      print_rules(*schedule);
      return 0;
    }
    const auto with_seed = [&](std::uint64_t number) {
      schedule->seed = number;
      return simulate(*schedule);
    };
    if (schedule && many->count() > 0) return run_many(with_seed, first, count, minutes, failures);
    if (schedule) return run_one(*schedule, trace);
    fmt::print(stderr, "{}: {}\n", file, schedule.error().message);
    return 2;
  }
  const auto chosen = std::ranges::find(profiles, true, &Choice::chosen);
  const Make make = [&](std::uint64_t number) {
    if (bursts) return make_burst_schedule(number);
    if (overlaps) return make_overlap_schedule(number);
    if (barriers) return make_barrier_schedule(number);
    if (rollbacks) return make_rollback_schedule(number);
    if (protection) return make_protection_schedule(number);
    if (upkeep) return make_upkeep_schedule(number);
    if (absences)
      return fair ? make_fair(make_absence_schedule(number)) : make_absence_schedule(number);
    if (sharing)
      return fair ? make_fair(make_sharing_schedule(number)) : make_sharing_schedule(number);
    if (hostile) return make_hostile_schedule(number);
    const std::size_t turn = mixed ? number % (profiles.size() + 1)
                                   : static_cast<std::size_t>(chosen - profiles.begin());
    Schedule schedule =
        turn < profiles.size() ? profiles[turn].make(number) : make_schedule(number);
    if (small_limits) schedule = with_small_limits(std::move(schedule));
    if (choked) schedule = with_choked_links(std::move(schedule));
    if (mixed || history) schedule = with_history(std::move(schedule));
    if (rewinds > 0) {
      schedule.conditions.history = 1;
      schedule.conditions.rewinds = rewinds;
    }
    schedule.strict = strict;
    schedule.conditions.many_logs = many_logs;
    if (windows) schedule = with_windows(std::move(schedule));
    return fair ? make_fair(std::move(schedule)) : schedule;
  };
  for (const int signal : {SIGINT, SIGTERM}) std::signal(signal, [](int) { interrupted = 1; });
  if (replacements > 0) return run_replacements(replacements);
  const Run run = [&](std::uint64_t number) {
    if (intruders) return simulate_intruders(make_elastic_schedule(number), trace);
    return elastic ? simulate_scaling(make_elastic_schedule(number), events, trace)
                   : simulate(make(number));
  };
  if (one->count() > 0)
    return elastic || intruders ? print_outcome(run(seed)) : run_one(make(seed), trace);
  return run_many(run, first, count, minutes, failures);
}
