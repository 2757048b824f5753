#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "tests/sim/later_wins.h"
#include "tests/sim/rules.h"
#include "tests/sim/simulator.h"

namespace syncline::sim {
namespace {

// Seeds of one test process: ctest runs the blocks side by side.
constexpr std::uint64_t kBlock = 50;
// For some profiles, .ci/run goes on from the next seed with syncline-sim.
constexpr std::uint64_t kLastSeed = 500;

void expect_all_hold(std::uint64_t first, Schedule (*make)(std::uint64_t), const char* option) {
  unsigned failures = 0;
  for (std::uint64_t seed = first; seed < first + kBlock; ++seed) {
    const Schedule schedule = make_fair(make(seed));
    if (simulate(schedule).violations.empty()) continue;
    ADD_FAILURE() << report(schedule) << "again: scripts/sim --fair " << option << "--seed "
                  << seed;
    if (++failures >= 3) return;
  }
}

// Every invariant holds in each profile. The parameter is the first seed of a block.
class SeedTest : public testing::TestWithParam<std::uint64_t> {};

INSTANTIATE_TEST_SUITE_P(Sim, SeedTest, testing::Values<std::uint64_t>(1));
// These run only in the part `seeds` of .ci/run, so that scripts/test stays short.
INSTANTIATE_TEST_SUITE_P(More, SeedTest,
                         testing::Range<std::uint64_t>(1 + kBlock, kLastSeed, kBlock));

TEST_P(SeedTest, Common) { expect_all_hold(GetParam(), make_schedule, ""); }

// Five nodes and more.
TEST_P(SeedTest, Wide) { expect_all_hold(GetParam(), make_wide_schedule, "--wide "); }

// Requests: wait, fetch on miss and drain.
TEST_P(SeedTest, Requests) { expect_all_hold(GetParam(), make_requests_schedule, "--requests "); }

// Paths that are not synced, and nodes that only send or only receive.
TEST_P(SeedTest, Held) { expect_all_hold(GetParam(), make_held_schedule, "--held "); }

// The next test begins with the same seeds, but runs only in .ci/run.
TEST(BarrierSeedTest, InvariantsHoldForTheFirstSeeds) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    const Schedule schedule = make_barrier_schedule(seed);
    ASSERT_TRUE(simulate(schedule).violations.empty()) << report(schedule);
  }
}

TEST(BarrierSeedTest, ARequestSeesAllEarlierWrites) {
  Stats all;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    const Schedule schedule = make_barrier_schedule(seed);
    const Outcome outcome = simulate(schedule);
    ASSERT_TRUE(outcome.violations.empty()) << report(schedule);
    all.seen_after_barriers += outcome.stats.seen_after_barriers;
    all.staying_requests += outcome.stats.staying_requests;
    all.seen_by_jobs += outcome.stats.seen_by_jobs;
    all.chunks += outcome.stats.chunks;
    all.refused_chunks += outcome.stats.refused_chunks;
  }
  // A barrier that always gave up would keep the promise, too.
  EXPECT_GT(all.seen_after_barriers, 5000u);
  EXPECT_GT(all.staying_requests, 1000u);
  EXPECT_GT(all.seen_by_jobs, 1000u);
  EXPECT_GT(all.chunks, 2 * all.refused_chunks);
}

TEST(RollbackSeedTest, ARestoredOldCopyIsNeverPublishedAsNew) {
  Stats all;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const Schedule schedule = make_rollback_schedule(seed);
    const Outcome outcome = simulate(schedule);
    ASSERT_TRUE(outcome.violations.empty()) << report(schedule);
    all.rollbacks += outcome.stats.rollbacks;
    all.agreed_paths += outcome.stats.agreed_paths;
    all.safeguards.insert(outcome.stats.safeguards.begin(), outcome.stats.safeguards.end());
  }
  EXPECT_TRUE(all.safeguards.contains(Safeguard::folder_stop));
  EXPECT_GT(all.rollbacks, 200u);
  EXPECT_GT(all.agreed_paths, 400u);
}

TEST(SharingSeedTest, NoDownloadDependsOnAnOffer) {
  Stats all;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    const Schedule schedule = make_fair(make_sharing_schedule(seed));
    const Outcome outcome = simulate(schedule);
    ASSERT_TRUE(outcome.violations.empty()) << report(schedule);
    all.shared_pieces += outcome.stats.shared_pieces;
    all.bad_offers += outcome.stats.bad_offers;
    all.bad_pieces += outcome.stats.bad_pieces;
  }
  EXPECT_GT(all.shared_pieces, 200u);
  EXPECT_GT(all.bad_offers, 200u);
  EXPECT_GT(all.bad_pieces, 20u);
}

TEST(ProtectionSeedTest, NoDiskExposesAFile) {
  Stats all;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    const Schedule schedule = make_protection_schedule(seed);
    const Outcome outcome = simulate(schedule);
    ASSERT_TRUE(outcome.violations.empty()) << report(schedule);
    all.protected_files += outcome.stats.protected_files;
    all.undeleted += outcome.stats.undeleted;
  }
  EXPECT_GT(all.protected_files, 10'000u);
  EXPECT_GT(all.undeleted, 30u);
}

// Without its mark, a rule's deletion counts as deliberate, as it did in release 1.8.0.
TEST(ProtectionSeedTest, FindsTheRuleThatIsLostWithItsDirectory) {
  const RuleWatch watch("rule_goes_with_its_directory");
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const auto violations = simulate(make_protection_schedule(seed)).violations;
    if (std::ranges::contains(violations, Protection::kChecker, &Violation::checker)) return;
  }
  ADD_FAILURE() << "no seed exposes a file";
}

TEST(UpkeepSeedTest, RoutineWorkCausesNoAlarmAndNoConflict) {
  expect_all_hold(1, make_upkeep_schedule, "--upkeep ");
}

TEST(AbsenceSeedTest, NoSafeguardActsAndNoEndedSessionReturns) {
  std::uint64_t ended_sessions = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    const Schedule schedule = make_absence_schedule(seed);
    const Outcome outcome = simulate(schedule);
    ASSERT_TRUE(outcome.violations.empty()) << report(schedule);
    ended_sessions += outcome.stats.ended_sessions;
  }
  EXPECT_GT(ended_sessions, 200u);
}

// Without this rule, a returning server makes the others restart.
TEST(AbsenceSeedTest, FindsTheFalseForkRepair) {
  const RuleWatch watch("ended_session_is_no_evidence");
  const auto is_false_restart = [](const Violation& v) {
    return v.checker == Safeguards::kChecker &&
           v.text.starts_with(name_of(Safeguard::fork_restart));
  };
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    if (std::ranges::any_of(simulate(make_absence_schedule(seed)).violations, is_false_restart))
      return;
  }
  ADD_FAILURE() << "no seed has a false restart";
}

Schedule make_history_schedule(std::uint64_t seed) { return with_history(make_schedule(seed)); }

TEST_P(SeedTest, History) { expect_all_hold(GetParam(), make_history_schedule, "--history "); }

Schedule make_small_limits_schedule(std::uint64_t seed) {
  return with_small_limits(make_schedule(seed));
}

TEST_P(SeedTest, SmallLimits) {
  expect_all_hold(GetParam(), make_small_limits_schedule, "--small-limits ");
}

Schedule make_choked_schedule(std::uint64_t seed) { return with_choked_links(make_schedule(seed)); }

TEST_P(SeedTest, Choked) { expect_all_hold(GetParam(), make_choked_schedule, "--choked "); }

// With the product's limits, this stall takes 256 renamed files.
TEST(SmallLimitsSeedTest, FindsTheStallOfRenamedFiles) {
  const RuleWatch watch("old_name_gives_its_turn");
  for (std::uint64_t seed = 1; seed <= kLastSeed; ++seed) {
    const auto violations = simulate(make_fair(make_small_limits_schedule(seed))).violations;
    if (violations.empty()) continue;
    for (const Violation& v : violations) EXPECT_EQ(v.checker, "liveness") << v.text;
    return;
  }
  ADD_FAILURE() << "no seed stalls";
}

TEST(HostileSeedTest, NothingProtectedIsLost) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    const Schedule schedule = make_hostile_schedule(seed);
    ASSERT_TRUE(simulate(schedule).violations.empty()) << report(schedule);
  }
}

// Disks that are going bad.
TEST_P(SeedTest, BadDisks) { expect_all_hold(GetParam(), make_bad_disk_schedule, "--bad-disks "); }

// Members that leave, are evicted, or do without the folder for a while.
TEST_P(SeedTest, Members) { expect_all_hold(GetParam(), make_members_schedule, "--members "); }

TEST_P(SeedTest, Windows) {
  constexpr std::array profiles{make_schedule, make_requests_schedule, make_held_schedule,
                                make_bad_disk_schedule, make_members_schedule};
  for (std::uint64_t seed = GetParam(); seed < GetParam() + kBlock; ++seed) {
    const Schedule schedule = make_fair(with_windows(profiles[seed % profiles.size()](seed)));
    ASSERT_TRUE(simulate(schedule).violations.empty()) << report(schedule);
  }
}

// Two to seven nodes, and each kind of burst. With the last seed, a node waits for nothing but the
// bulk reads of a slow peer, which is not idleness.
TEST(BurstSeedTest, NoNodeIsIdle) {
  for (std::uint64_t seed : {1u, 2u, 3u, 4u, 5u, 6u, 270103033u}) {
    for (const Violation& v : simulate(make_burst_schedule(seed)).violations)
      ADD_FAILURE() << v.checker << ": " << v.text << "; again: scripts/sim --bursts --seed "
                    << seed;
  }
}

TEST(OverlapSeedTest, TheLaterChangeWins) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    for (const Violation& v : simulate(make_overlap_schedule(seed)).violations)
      ADD_FAILURE() << v.checker << ": " << v.text << "; again: scripts/sim --overlaps --seed "
                    << seed;
  }
}

// Without this rule, a write is dated when it is read.
TEST(OverlapSeedTest, FindsTheBurstThatUndoesLaterChanges) {
  const RuleWatch watch("change_is_dated_by_its_report");
  const auto violations = simulate(make_overlap_schedule(1)).violations;
  EXPECT_FALSE(violations.empty());
  for (const Violation& v : violations) EXPECT_EQ(v.checker, kLaterWinsChecker) << v.text;
}

// A kill -9, and an error of the disk, at every operation of every kind of apply.
TEST(SweepTest, EveryInvariantHolds) {
  for (const Verb fault : {Verb::crash, Verb::glitch}) {
    for (const bool exchange : {true, false}) {
      const Outcome outcome = simulate(make_sweep_schedule(fault, exchange));
      for (const Violation& v : outcome.violations)
        ADD_FAILURE() << (fault == Verb::crash ? "killed" : "failed")
                      << (exchange ? "" : ", without exchange") << ": " << v.checker << ": "
                      << v.text;
    }
  }
}

TEST(MixedReleasesTest, NewFieldsSurviveOlderNodes) {
  std::uint64_t relayed = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    Schedule schedule = make_fair(make_schedule(seed));
    schedule.conditions.next_release = 0b101;
    const Outcome outcome = simulate(schedule);
    ASSERT_TRUE(outcome.violations.empty()) << report(schedule);
    relayed += outcome.stats.relayed_extensions;
  }
  EXPECT_GT(relayed, 100u);
}

TEST(ManyLogsTest, EveryInvariantHolds) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    Schedule schedule = make_fair(make_wide_schedule(seed));
    schedule.conditions.many_logs = 1;
    ASSERT_TRUE(simulate(schedule).violations.empty()) << report(schedule);
  }
}

TEST(DeterminismTest, TheSameSeedGivesTheSameTrace) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const Outcome a = simulate(make_schedule(seed)), b = simulate(make_schedule(seed), true);
    EXPECT_EQ(a.trace_hash, b.trace_hash) << "seed " << seed;
    for (const auto make : {make_requests_schedule, make_bad_disk_schedule, make_members_schedule})
      EXPECT_EQ(simulate(make(seed)).trace_hash, simulate(make(seed)).trace_hash)
          << "seed " << seed;
  }
  EXPECT_NE(simulate(make_schedule(1)).trace_hash, simulate(make_schedule(2)).trace_hash);
}

TEST(ScheduleTest, RoundTripsThroughText) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    for (const Schedule& schedule : {make_schedule(seed), make_held_schedule(seed),
                                     make_bad_disk_schedule(seed), make_members_schedule(seed),
                                     make_absence_schedule(seed), make_protection_schedule(seed)}) {
      const std::string text = to_text(schedule);
      const auto read = parse_schedule(text);
      ASSERT_TRUE(read) << read.error().message;
      EXPECT_EQ(to_text(*read), text);
    }
  }
}

TEST(CheckerTest, AChmodExcusesOnlyTheModesThatTheMergeCanMake) {
  History history;
  const auto file = [&](const char* bytes, std::uint32_t mode) {
    return State{FileType::file, history.content(bytes), mode, {}};
  };
  history.wrote(1, 0, "a", std::nullopt, file("old", 0644));
  history.wrote(2, 0, "a", file("old", 0644), file("newer", 0644));
  history.wrote(3, 1, "a", file("old", 0644), file("old", 0740));
  history.last_changed_only_attributes();
  const Write &old = history.writes()[0], &edit = history.writes()[1];
  EXPECT_TRUE(history.may_become(old, file("old", 0740)));
  EXPECT_FALSE(history.may_become(old, file("old", 0666)));
  EXPECT_TRUE(history.may_become(edit, file("newer", 0640)));
  EXPECT_FALSE(history.may_become(edit, file("newer", 0740)));
  EXPECT_FALSE(history.may_become(edit, file("newer", 0600)));
  EXPECT_FALSE(history.may_become(edit, file("old", 0644)));
}

TEST(CheckerTest, ALoserExpiresOnlyAWeekAfterItsFileWasRemoved) {
  const auto is_lost = [](std::uint64_t day_of_removal) {
    constexpr std::uint64_t kDayUs = 86'400 * kSecondUs;
    const Schedule schedule = parse_schedule("set history_days 7").value();
    World world(schedule, false);
    const auto file = [&](const char* bytes) {
      return State{FileType::file, world.history.content(bytes), 0644, {}};
    };
    world.history.wrote(1, 0, "a", std::nullopt, file("loser"));
    world.history.wrote(2, 1, "a", std::nullopt, file("winner"));
    world.history.wrote(day_of_removal * kDayUs, 1, "a", file("winner"), std::nullopt);
    world.passed_us = 10 * kDayUs;
    check_all(world, {NodeView{}});
    return !world.violations.empty();
  };
  EXPECT_FALSE(is_lost(2));
  EXPECT_TRUE(is_lost(9));
}

TEST(CheckerTest, AnEditThatLostToAnEarlierRemovalIsListedForAWeekAndKeptForAnother) {
  constexpr std::uint64_t kDayUs = 86'400 * kSecondUs;
  const auto is_lost = [](std::uint64_t days, bool is_kept, std::uint64_t day_of_new_file = 0) {
    const Schedule schedule = parse_schedule("set history_days 7").value();
    World world(schedule, false);
    const auto file = [&](const char* bytes) {
      return State{FileType::file, world.history.content(bytes), 0644, {}};
    };
    world.history.wrote(1, 0, "a", std::nullopt, file("old"));
    world.history.wrote(2, 0, "a", file("old"), std::nullopt);
    world.history.wrote(3, 1, "a", file("old"), file("edit"));
    NodeView node;
    if (is_kept) node.conflicts.push_back({"a", "key", true, std::nullopt, file("edit")});
    if (day_of_new_file > 0) {
      world.history.wrote(day_of_new_file * kDayUs, 0, "a", std::nullopt, file("new"));
      node.tree["a"].state = file("new");
    }
    world.passed_us = days * kDayUs;
    check_all(world, {node});
    return !world.violations.empty();
  };
  EXPECT_TRUE(is_lost(6, true));
  EXPECT_FALSE(is_lost(8, true));
  EXPECT_TRUE(is_lost(13, false));
  EXPECT_FALSE(is_lost(15, false));
  EXPECT_TRUE(is_lost(15, false, 6)) << "the conflict of a file that exists stays open";
  EXPECT_FALSE(is_lost(15, false, 8));
}

// The checker recognises most actions by their messages, and must not go blind if one is reworded.
TEST(CheckerTest, DetectsEachSafeguardWhenItActs) {
  const std::string snapshot =
      "0 n0 put a 1\n0 n0 agree\n0 n0 snapshot\n0 n0 put a 2\n0 n0 agree\n";
  std::ifstream unproven(SIM_REGRESS "/rollback_without_a_proof.txt");
  const std::pair<Safeguard, std::string> cases[] = {
      {Safeguard::fork_restart, snapshot + "0 n0 roll_back memory"},
      {Safeguard::fork_rewrite, std::string(std::istreambuf_iterator<char>(unproven), {})},
      {Safeguard::power_loss_recovery, "0 n0 agree\n0 n0 power 0"},
      {Safeguard::old_copy, snapshot + "0 n0 roll_back folder"},
      {Safeguard::origin_question, snapshot + "0 n0 roll_back folder"},
      {Safeguard::missing_files_stop, "0 n0 unpack u 120\n0 n0 agree\n0 n0 stop\n0 n0 remove u"},
      {Safeguard::repeated_deletion,
       "0 n0 put kept 1\n" + snapshot + "0 n1 remove a\n0 n0 pass 100000\n0 n0 roll_back both"},
      {Safeguard::ended_session,
       "set sessions 1\n0 n0 log_in s0\n0 n0 log_in s1\n0 n0 agree\n0 n2 stop\n0 n0 log_out s0\n"
       "0 n0 pass 120"},
      {Safeguard::lost_content,
       "set rate_bytes_ms 100\n0 n0 agree\n0 n2 write a 700000\n2000 n0 evict n2"},
      {Safeguard::wrong_clock, "0 n0 agree\n0 n0 clock 600000\n0 n0 put a 1\n5000 n0 rescan"},
      {Safeguard::mass_change_alarm,
       "set history 1\nset mass_change_files 5\n0 n0 unpack u 20\n0 n0 agree\n0 n0 remove u"},
      {Safeguard::backlog_warning,
       "nodes 2\n0 n0 agree\n0 n0 choke n1\n0 n0 put a 1\n0 n1 put b 2"},
  };
  for (const auto& [safeguard, steps] : cases) {
    const Outcome outcome = simulate(parse_schedule(steps).value());
    EXPECT_TRUE(outcome.stats.safeguards.contains(safeguard)) << name_of(safeguard);
    for (const Violation& v : outcome.violations) ADD_FAILURE() << v.checker << ": " << v.text;
  }
}

TEST(CheckerTest, ASafeguardMayDeleteOnlyFilesThatAUserHasDeleted) {
  const Schedule schedule;
  World world(schedule, false);
  const auto objects = [&](FolderId folder, const char* path) {
    world.safeguards.on_version(0, {.folder = folder, .path = path, .cause = Cause::repeat});
    return !std::exchange(world.violations, {}).empty();
  };
  world.history.wrote(0, 1, "removed", State{}, std::nullopt);
  EXPECT_TRUE(objects(1, "removed")) << "no node can have forgotten that yet";
  world.queue.leap(31 * 86'400 * kSecondUs);
  EXPECT_FALSE(objects(1, "removed"));
  EXPECT_TRUE(objects(1, "kept"));
  world.safeguards.on_step({0, 1, Verb::log_out, "s0", "", 0});
  EXPECT_FALSE(objects(kSessionFolder, "s0"));
  EXPECT_TRUE(objects(kSessionFolder, "s1"));
}

TEST(CheckerTest, OnlyAnUndatedDeletionMayHitAnOldSessionAfterAPowerLoss) {
  const Schedule schedule;
  World world(schedule, false);
  const auto objects = [&](const char* path, Hlc hlc = {}) {
    Record tombstone{.folder = kSessionFolder, .path = path, .cause = Cause::repeat};
    tombstone.hlc = hlc;
    world.safeguards.on_version(0, tombstone);
    return !std::exchange(world.violations, {}).empty();
  };
  world.safeguards.on_step({0, 1, Verb::log_in, "before", "", 0});
  world.safeguards.on_step({0, 2, Verb::power, "", "", 0});
  world.queue.leap(3'000 * kSecondUs);
  world.safeguards.on_step({0, 1, Verb::log_in, "after", "", 0});
  EXPECT_TRUE(objects("before")) << "it is not an hour old yet";
  world.queue.leap(4'000 * kSecondUs);
  EXPECT_FALSE(objects("before"));
  EXPECT_TRUE(objects("before", Hlc::at_ms(1)));
  EXPECT_TRUE(objects("after"));
}

std::vector<std::filesystem::path> texts(const char* directory) {
  std::vector<std::filesystem::path> out;
  if (!std::filesystem::exists(directory)) return out;
  for (const auto& item : std::filesystem::directory_iterator(directory)) {
    if (item.path().extension() == ".txt") out.push_back(item.path());
  }
  std::sort(out.begin(), out.end());
  return out;
}

// Golden scenarios, and schedules that once failed.
class ScenarioTest : public testing::TestWithParam<std::filesystem::path> {};

TEST_P(ScenarioTest, MeetsItsExpectations) {
  std::ifstream in(GetParam());
  auto schedule = parse_schedule(std::string(std::istreambuf_iterator<char>(in), {}));
  ASSERT_TRUE(schedule) << schedule.error().message;
  schedule->strict = true;
  const std::vector<std::string> wrong = check_scenario(*schedule);
  for (const std::string& line : wrong) ADD_FAILURE() << line;
  if (wrong.empty()) return;
  const Outcome outcome = simulate(*schedule, true);
  if (outcome.violations.empty()) FAIL() << "no seed helps, so it needs another schedule";
  for (const std::string& line : outcome.trace) std::printf("%s\n", line.c_str());
}

TEST(RuleTest, AScenarioFailsIfItMissesItsRule) {
  const auto wrong = [](const std::string& claim) {
    const std::string steps = "\nnodes 2\n0 n0 put a one\n1000 n0 chmod a 600\n";
    return check_scenario(parse_schedule(claim + steps).value());
  };
  using Lines = std::vector<std::string>;
  EXPECT_EQ(wrong("reaches revision_names_its_chmod"), Lines{});
  EXPECT_EQ(wrong("reaches emptied_file_loses"),
            Lines{"it does not reach the rule emptied_file_loses"});
  EXPECT_EQ(wrong("guards revision_names_its_chmod"),
            Lines{"it passes without the rule revision_names_its_chmod"});
}

TEST(RuleTest, AScenarioThatMissesItsRuleTriesOtherSeeds) {
  std::ifstream in(SIM_REGRESS "/write_in_the_tick_of_an_apply.txt");
  Schedule scenario = parse_schedule(std::string(std::istreambuf_iterator<char>(in), {})).value();
  const auto misses_its_rule = [&] {
    const RuleWatch watch;
    return simulate(scenario).violations.empty() &&
           !watch.reached().contains(scenario.guards.at(0));
  };
  const std::uint64_t last_seed = scenario.seed + kSpareSeeds;
  while (!misses_its_rule()) ASSERT_LT(++scenario.seed, last_seed);
  EXPECT_EQ(check_scenario(scenario), std::vector<std::string>{});
}

TEST(RuleTest, EveryInvariantHoldsWithoutTheShortcuts) {
  const RuleWatch watch("shortcut");
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    for (const auto make : {make_schedule, make_held_schedule}) {
      const Schedule schedule = make_fair(make(seed));
      ASSERT_TRUE(simulate(schedule).violations.empty()) << report(schedule);
    }
  }
  EXPECT_TRUE(watch.reached().contains("shortcut"));
}

// Runs a schedule of KNOWN.md. It must fail as described, with its own seed or with a spare one.
// `is_counted`: the failure is excused, and only counted, unless the run is strict.
void expect_failure(const std::string& name, std::string_view checker, bool is_counted = false) {
  std::ifstream in(SIM_REGRESS "/known/" + name + ".txt");
  auto schedule = parse_schedule(std::string(std::istreambuf_iterator<char>(in), {})).value();
  const auto is_described = [&](const Violation& v) { return v.checker == checker; };
  for (std::uint64_t spare = 1; spare <= kSpareSeeds; schedule.seed = spare++) {
    schedule.strict = true;
    const std::vector<Violation> violations = simulate(schedule).violations;
    if (violations.empty() || !std::ranges::all_of(violations, is_described)) continue;
    schedule.strict = false;
    if (simulate(schedule).violations.empty() == is_counted) return;
  }
  ADD_FAILURE() << name << " no longer fails the check \"" << checker << "\" alone";
}

TEST(ExpectedFailure, AnUnpublishedChangeLosesToAForgottenVersion) {
  for (const char* name :
       {"power_loss_removal_of_a_forgotten_version", "power_loss_edit_of_a_version_that_had_lost",
        "power_loss_write_while_a_version_was_read", "windows_edit_after_forgotten_apply"}) {
    SCOPED_TRACE(name);
    expect_failure(name, "no resurrection", true);
  }
}

TEST(ExpectedFailure, AFileReturnsIfItIsRemovedDuringAFailedApply) {
  expect_failure("windows_removal_during_a_failed_apply", "no resurrection");
}

TEST(ExpectedFailure, ASessionReturnsIfItEndsAfterAnInterruptedApply) {
  expect_failure("session_ends_after_an_interrupted_apply",
                 "sessions end only by logging out, and for good");
}

TEST(ExpectedFailure, AnUploadAcrossAPartitionOfTwoServersIsTruncated) {
  expect_failure("barrier_upload_crosses_a_split", "no short file");
}

TEST(ExpectedFailure, ANewVisitorWaitsAgainIfOneOfTwoAnswersIsLost) {
  expect_failure("barrier_second_request_finds_a_dead_link", "staying visitor");
}

TEST(ExpectedFailure, AnEmptyFileOfAFirstScanLosesWithoutAConflict) {
  expect_failure("first_scan_finds_an_empty_rival", "no lost write");
}

TEST(ExpectedFailure, ASymlinkRecreatedAfterARestoreIsNotSeenAsAChange) {
  expect_failure("rollback_symlink_is_made_again", "no lost write");
}

TEST(ExpectedFailure, ARestoredStateDirectoryHidesAPowerLoss) {
  expect_failure("rollback_of_the_home_hides_a_power_loss", "no torn file wins");
}

TEST(ExpectedFailure, ABarrierMissesARemovalIfAnOpenFileTakesTheName) {
  expect_failure("barrier_open_file_takes_a_name", "barrier");
}

TEST(ExpectedFailure, RotInARetiredFileIsMistakenForAWriteAfterAKill) {
  expect_failure("rot_in_a_retired_file", "rot is not published");
}

TEST(ExpectedFailure, ARewindOnAFullDiskMayNeedHelp) {
  expect_failure("hostile_dry_run_promises_space", "the way back is exact");
}

TEST(ExpectedFailure, WindowsKeepsATornFileThatASymlinkHasReplaced) {
  expect_failure("windows_torn_file_under_a_symlink", "no torn file wins", true);
}

TEST(ExpectedFailure, ARevertedMachineClaimsTooMuchUntilItsForkIsRepaired) {
  expect_failure("rollback_claims_an_overwritten_dot", "vector truthfulness");
}

TEST(ExpectedFailure, TheOlderOfTwoUndatedFilesMayWin) {
  expect_failure("rollback_finds_two_undated_files", "an old copy is no news");
}

TEST(ExpectedFailure, ARemovalLosesToAVersionThatARestoredIndexHasForgotten) {
  expect_failure("rollback_removal_of_a_forgotten_version", "no resurrection");
}

TEST(ExpectedFailure, ATornFileMayWinIfBothWritersLosePower) {
  expect_failure("power_loss_of_both_writers", "no torn file wins");
}

TEST(ExpectedFailure, ARewindMayLeaveAnEmptyDirectory) {
  expect_failure("rewind_leaves_an_empty_directory", "rewind restores the tree");
}

TEST(ExpectedFailure, AChmodMayBeLostIfTwoServersRenameItsDirectory) {
  expect_failure("chmod_before_two_renames", "no lost write");
}

TEST(ExpectedFailure, IdenticalFilesOfAnEvictedServerAreGivenUpOneByOne) {
  expect_failure("evicted_writer_of_identical_files", "liveness");
}

std::string name_of(const testing::TestParamInfo<std::filesystem::path>& info) {
  return info.param.stem().string();
}
INSTANTIATE_TEST_SUITE_P(Golden, ScenarioTest, testing::ValuesIn(texts(SIM_SCENARIOS)), name_of);
INSTANTIATE_TEST_SUITE_P(Regress, ScenarioTest, testing::ValuesIn(texts(SIM_REGRESS)), name_of);
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(ScenarioTest);

}  // namespace
}  // namespace syncline::sim
