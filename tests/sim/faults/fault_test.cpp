// Tests the checkers. Each planted fault must be found by its checker, in a schedule that passes
// without the fault.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/sim/elastic.h"
#include "tests/sim/elastic_farm.h"
#include "tests/sim/faults/planted_fault.h"

namespace syncline::sim {
namespace {

Schedule fair(std::uint64_t seed) { return make_fair(make_schedule(seed)); }

struct Planted {
  const char* name;
  Fault fault;
  const char* checker;
  std::uint64_t seeds;  // the fault must be found within this many seeds
  Schedule (*make)(std::uint64_t seed) = fair;
  Outcome (*run)(const Schedule& schedule) = [](const Schedule& s) { return simulate(s); };
};

void PrintTo(const Planted& p, std::ostream* out) { *out << p.name; }

// The nodes' disks have no leases: an apply may replace a file that an application is writing.
Schedule without_leases(std::uint64_t seed) {
  Schedule out = fair(seed);
  out.conditions.no_leases = 1;
  std::erase_if(out.steps, [](const Step& step) { return step.verb == Verb::crash; });
  for (Step& step : out.steps) {
    if (step.verb == Verb::hold || step.verb == Verb::append) {
      step.verb = Verb::linger;
      step.number = 3000;
    }
  }
  return out;
}

Schedule rare(std::uint64_t seed) { return make_fair(make_rare_schedule(seed)); }

// One server uploads alone. Then two leave before their replacement starts, and a newcomer dies.
Outcome scaling(const Schedule& schedule) {
  ElasticFarm farm(schedule, false);
  ElasticServer& first = farm.found(true);
  farm.run_for(15 * kSecondUs);
  farm.upload(first, 100);
  ElasticServer& second = *farm.add();
  farm.run_for(10 * kSecondUs);
  first.terminate();
  second.terminate();
  farm.run_for(10 * kSecondUs);
  farm.add();
  farm.run_for(20 * kSecondUs);
  ElasticServer& last = *farm.add();
  farm.run_for(10 * kSecondUs);
  last.kill();
  return farm.judge();
}

Schedule keeping(std::uint64_t seed) { return with_history(fair(seed)); }

// Ends with a purge, on disks that take a while to delete the contents.
Schedule slow_purge(std::uint64_t seed) {
  return parse_schedule("seed " + std::to_string(seed) +
                        "\nnodes 2\nset history 1\nset rewinds 1\nset job_us_max 200000\n"
                        "1000 n0 write a 10\n")
      .value();
}

Schedule held(std::uint64_t seed) { return make_fair(make_held_schedule(seed)); }

Schedule bad_disk(std::uint64_t seed) { return make_fair(make_bad_disk_schedule(seed)); }

Schedule members(std::uint64_t seed) { return make_fair(make_members_schedule(seed)); }

// Of four or more, the evicted node would be unready anyway: it reaches no majority.
// A persistent node would be unready for its lack of a majority, too.
Schedule one_of_three_evicted(std::uint64_t seed) {
  const std::string steps = "\nnodes 3\nset ephemeral 4\n8000 n0 evict n2\n";
  return parse_schedule("seed " + std::to_string(seed) + steps).value();
}

Schedule windows(std::uint64_t seed) { return with_windows(fair(seed)); }
// Slow disks keep the endless fight cheap.
Schedule edit_on_windows(std::uint64_t) {
  return parse_schedule(
             "nodes 3\nset windows 2\nset job_us_max 200000\n"
             "1000 n0 write a 10\n8000 n1 write a 20\n")
      .value();
}

// A node soon requests again what it has not got first-hand, and that fills a skipped gap. Its
// claims are checked at each start. So it restarts often, while pushes overtake the answers to its
// requests.
Schedule restarts_during_uploads(std::uint64_t seed) {
  std::string text = "seed " + std::to_string(seed) +
                     "\nnodes 2\nset latency_us_min 50000\nset latency_us_max 100000\n";
  Random random(seed);
  bool is_up = true;
  for (int ms = 2'000; ms < 12'000; ms += 100) {
    const std::string at = std::to_string(ms);
    text += at + " n0 write f" + at + " 10\n";
    if (is_up && !random.chance(200)) continue;
    text += at + (is_up ? " n1 crash 0\n" : " n1 start\n");
    is_up = !is_up;
  }
  return parse_schedule(text).value();
}

// Requests each upload at once, on nodes with slow disks and rare syncs.
Schedule with_requests(std::uint64_t seed) {
  Schedule out = make_fair(make_requests_schedule(seed));
  out.conditions.job_us_max = std::max<std::uint64_t>(out.conditions.job_us_max, 200'000);
  out.conditions.sync_ms = 5'000;
  return out;
}

Schedule with_requests_power_cuts(std::uint64_t seed) {
  Schedule out = with_requests(seed);
  const std::uint64_t at_ms = out.steps.empty() ? 0 : out.steps.back().at_ms;
  for (std::size_t node = 0; node < out.nodes; ++node) {
    Step wait{.at_ms = at_ms + 100 + node * 1000,
              .node = node,
              .verb = Verb::write,
              .path = "w" + std::to_string(node),
              .to = {},
              .number = 500};
    out.steps.push_back(wait);
    wait.verb = Verb::wait;
    wait.number = 12;
    wait.at_ms += 300;
    out.steps.push_back(wait);
  }
  for (std::size_t node = 0; node < out.nodes; ++node)
    out.steps.push_back({.at_ms = at_ms + 100 + out.nodes * 1000 + 200,
                         .node = node,
                         .verb = Verb::power,
                         .path = {},
                         .to = {},
                         .number = 0});
  return out;
}

// Every eighth step takes the power away from its node.
Schedule power_cuts(std::uint64_t seed) {
  Schedule out = fair(seed);
  out.conditions.sync_ms = 5'000;
  const auto become = [](Step& step, std::size_t node, Verb verb) {
    step.node = node;
    step.verb = verb;
    step.number = 0;
  };
  for (std::size_t i = 7; i + 1 < out.steps.size(); i += 8) {
    become(out.steps[i], out.steps[i].node, Verb::power);
    become(out.steps[i + 1], out.steps[i].node, Verb::start);
  }
  return out;
}

// A durable file is overwritten. The file is too large for a message, so its bytes are staged.
Schedule overwrite_then_power_cut(std::uint64_t seed) {
  return *parse_schedule("seed " + std::to_string(seed) + R"(
nodes 2
set sync_ms 5000
   0 n0 settle
1000 n0 write a 500
1300 n0 wait a 12
3000 n0 write a 300000
4000 n1 power 0
)");
}

// The same with a small file, which does not wait for the disk. The old file's grace period ends.
Schedule small_overwrite_then_power_cut(std::uint64_t seed) {
  return *parse_schedule("seed " + std::to_string(seed) + R"(
nodes 2
set sync_ms 5000
   0 n0 settle
1000 n0 write a 500
1300 n0 wait a 12
7000 n0 write a 600
10500 n1 power 0
)");
}

// An application races with every second apply.
Schedule ambushes(std::uint64_t seed) {
  Schedule out = fair(seed);
  out.conditions.ambush_per_mille = 500;
  return out;
}

Schedule large_files(std::uint64_t seed) { return make_fair(make_large_schedule(seed)); }

// Two nodes that could not talk for long, and several hundred files on one of them.
Schedule much_to_fetch(std::uint64_t seed) {
  return *parse_schedule("seed " + std::to_string(seed) + R"(
nodes 2
   0 n0 settle
 100 n0 cut n1
 200 n0 unpack d 400
20000 n0 mend n1
20000 n0 settle
)");
}

// Two nodes on a fast link, where the budget is fetched in a moment.
Schedule album(std::uint64_t) {
  Schedule out = make_burst_schedule(12);
  out.conditions.rate_bytes_ms = Conditions{}.rate_bytes_ms;
  return out;
}

// A file rots, and a failed read makes the node hash it again. Random schedules seldom do that.
Schedule rot_then_read(std::uint64_t seed) {
  return *parse_schedule("seed " + std::to_string(seed) + R"(
nodes 2
   0 n0 write a 500
 100 n0 settle
1000 n1 rescan
2000 n1 rot a
3000 n1 broken a 25
3000 n1 rescan
4000 n0 settle
)");
}

// A large file is edited, and gets its old mtime back while the node makes the delta.
Schedule mtime_put_back(std::uint64_t seed) {
  return *parse_schedule("seed " + std::to_string(seed) + R"(
nodes 2
set job_us_max 100000
   0 n0 write a 300000
 100 n0 settle
 200 n0 patch a
 300 n0 settle
1000 n0 patch a
1200 n0 redate a
)");
}

// A node that is cut off closes a file which another node edits.
Schedule chmod_during_an_edit(std::uint64_t) {
  return *parse_schedule(R"(
nodes 2
   0 n0 put a old
   0 n0 settle
 100 n0 cut n1
 200 n1 chmod a 600
 900 n0 put a new
2000 n0 mend n1
)");
}

Schedule leaving_with_history(std::uint64_t seed) { return with_history(members(seed)); }

Schedule directory_renamed(std::uint64_t seed) {
  return *parse_schedule("seed " + std::to_string(seed) + R"(
nodes 2
   0 n0 unpack d 20
 100 n0 settle
1000 n0 rename d e
)");
}

constexpr Planted kPlanted[] = {
    {"tie_not_broken", Fault::tie_not_broken, "convergence of logs", 50},
    {"arrival_decides", Fault::arrival_decides, "convergence of trees", 50},
    {"mtime_decides", Fault::mtime_decides, "no resurrection", 50},
    {"clock_behind_seen", Fault::clock_behind_seen, "no resurrection", 100},
    {"context_forgotten", Fault::context_forgotten, "conflict only between concurrent versions",
     100},
    {"dominated_listed", Fault::dominated_listed, "conflict only between concurrent versions", 100},
    {"loser_never_listed", Fault::loser_never_listed, "no lost write", 100},
    {"loser_bytes_lost", Fault::loser_bytes_lost, "restorable conflicts", 100},
    {"resolution_undone", Fault::resolution_undone, "convergence of conflicts", 1000},
    {"chmod_is_a_write", Fault::chmod_is_a_write, "no resurrection", 300},
    {"closing_forgotten", Fault::closing_forgotten, "a chmod closes", 1, chmod_during_an_edit},
    {"dot_used_again", Fault::dot_used_again, "no dot used twice", 10},
    {"counter_restored", Fault::counter_restored, "no dot used twice", 100, rare},
    {"gap_skipped", Fault::gap_skipped, "vector truthfulness", 10, restarts_during_uploads},
    {"vector_before_records", Fault::vector_before_records, "vector truthfulness", 100, power_cuts},
    {"tombstone_dropped", Fault::tombstone_dropped, "no resurrection", 1000},
    {"retry_forgotten", Fault::retry_forgotten, "liveness", 100},
    {"credit_ignored", Fault::credit_ignored, "bounded queues", 1, much_to_fetch},
    {"transfers_by_timer", Fault::transfers_by_timer, "no idle node", 1, album},
    {"rescan_publishes", Fault::rescan_publishes, "quiescence", 10},
    {"silence_is_no", Fault::silence_is_no, "honest answers", 300, with_requests},
    {"watcher_not_flushed", Fault::watcher_not_flushed, "barrier", 20, make_barrier_schedule},
    {"log_is_enough", Fault::log_is_enough, "barrier", 20, make_barrier_schedule},
    {"everybody_is_asked", Fault::everybody_is_asked, "staying visitor", 20, make_barrier_schedule},
    {"visit_not_reported", Fault::visit_not_reported, "barrier", 300, make_barrier_schedule},
    {"last_server_only", Fault::last_server_only, "barrier", 300, make_barrier_schedule},
    {"job_waits_for_logs", Fault::job_waits_for_logs, "job", 50, make_barrier_schedule},
    {"lost_chunk_forgiven", Fault::lost_chunk_forgiven, "no short file", 100,
     make_barrier_schedule},
    {"known_is_had", Fault::known_is_had, "honest answers", 300, with_requests},
    {"durable_at_once", Fault::durable_at_once, "durability", 300, with_requests_power_cuts},
    {"replaced_unsynced", Fault::replaced_unsynced, "durability", 300, overwrite_then_power_cut},
    {"torn_not_undone", Fault::torn_not_undone, "durability", 300, small_overwrite_then_power_cut},
    {"old_file_not_kept", Fault::old_file_not_kept, "durability", 300,
     small_overwrite_then_power_cut},
    {"torn_file_is_news", Fault::torn_file_is_news, "no torn file wins", 300, power_cuts},
    {"records_are_enough", Fault::records_are_enough, "honest answers", 1000, with_requests},
    {"receiver_publishes", Fault::receiver_publishes, "a receiver publishes nothing", 100, held},
    {"sender_takes_over", Fault::sender_takes_over, "a sender keeps to itself", 100, held},
    {"ignored_is_synced", Fault::ignored_is_synced, "ignored paths are left alone", 100, held},
    {"admission_ignored", Fault::admission_ignored, "same roster", 10},
    {"departed_is_ready", Fault::departed_is_ready, "who has gone is out of service", 5,
     one_of_three_evicted},
    {"empty_is_ready", Fault::empty_is_ready, "no empty folder is served", 1, make_elastic_schedule,
     scaling},
    {"leavers_confirm_each_other", Fault::leavers_confirm_each_other, "a hand-over is whole", 1,
     make_elastic_schedule, scaling},
    {"own_copy_is_enough", Fault::own_copy_is_enough, "a second copy", 1, make_elastic_schedule,
     scaling},
    {"absent_still_count", Fault::absent_still_count, "one cluster", 1, make_elastic_schedule,
     scaling},
    {"rot_published", Fault::rot_published, "rot is not published", 20, rot_then_read},
    {"rot_passed_over", Fault::rot_passed_over, "verify tells the truth", 50, bad_disk},
    {"repair_forgotten", Fault::repair_forgotten, "rot is repaired", 50, bad_disk},
    {"past_lost_in_crash", Fault::past_lost_in_crash, "replaced files are kept", 300, keeping},
    {"rewind_forgotten", Fault::rewind_forgotten, "rewind restores the tree", 500, keeping},
    {"purge_not_awaited", Fault::purge_not_awaited, "erased is true", 20, slow_purge},
    {"name_gives_age", Fault::name_gives_age, "protected content is kept", 100,
     make_hostile_schedule},
    {"quota_beats_rule", Fault::quota_beats_rule, "protected content is kept", 20,
     make_hostile_schedule},
    {"dates_are_believed", Fault::dates_are_believed, "the way back is exact", 100,
     make_hostile_schedule},
    {"owner_forgotten", Fault::owner_forgotten, "files belong to the site", 50, members},
    {"nothing_inherited", Fault::nothing_inherited, "no fight", 1, edit_on_windows},
    {"twin_forgotten", Fault::twin_forgotten, "liveness", 500, windows},
    {"not_checked_again", Fault::not_checked_again, "no lost write", 100, ambushes},
    {"grace_skipped", Fault::grace_skipped, "no lost write", 50, without_leases},
    {"directory_emptied", Fault::directory_emptied, "no lost write", 200},
    {"half_written_published", Fault::half_written_published, "no mixed content", 100},
    {"path_not_dirty", Fault::path_not_dirty, "convergence of trees", 20, mtime_put_back},
    {"base_not_compared", Fault::base_not_compared, "no mixed content", 1000, large_files},
    {"scan_backlog_leaks", Fault::scan_backlog_leaks, "invariants of PathTable", 100},
    {"change_dated_back", Fault::change_dated_back, "invariants of ChangeQueue", 100},
    {"locked_out_unstuck", Fault::locked_out_unstuck, "invariants of Problems", 100},
    {"stopped_timer_queued", Fault::stopped_timer_queued, "invariants of PathTimers", 100,
     bad_disk},
    {"pushed_before_written", Fault::pushed_before_written, "invariants of OwnLog", 100},
    {"watermark_unclaimed", Fault::watermark_unclaimed, "invariants of GcWatermark", 100},
    {"window_never_shrinks", Fault::window_never_shrinks, "invariants of PushWindow", 100},
    {"deadline_outlives", Fault::deadline_outlives, "invariants of Requests", 100, with_requests},
    {"source_not_listed", Fault::source_not_listed, "invariants of ProvisionalLogs", 100},
    {"credit_not_returned", Fault::credit_not_returned, "invariants of Wants", 100, mtime_put_back},
    {"written_still_counts", Fault::written_still_counts, "invariants of Fetcher", 100,
     mtime_put_back},
    {"partner_is_awaited", Fault::partner_is_awaited, "invariants of Fetcher", 20,
     make_sharing_schedule},
    {"served_still_counts", Fault::served_still_counts, "invariants of ContentServer", 100,
     mtime_put_back},
    {"delta_not_counted", Fault::delta_not_counted, "invariants of DeltaCache", 100,
     mtime_put_back},
    {"age_never_expires", Fault::age_never_expires, "invariants of ContentAges", 100, keeping},
    {"lock_not_released", Fault::lock_not_released, "invariants of StagingLocks", 100,
     mtime_put_back},
    {"intent_not_ended", Fault::intent_not_ended, "invariants of IntentLog", 100},
    {"task_counted_twice", Fault::task_counted_twice, "invariants of Budget", 100},
    {"claim_outlives_task", Fault::claim_outlives_task, "invariants of Applier", 100},
    {"grant_counted_twice", Fault::grant_counted_twice, "invariants of TransferQueue", 100,
     mtime_put_back},
    {"retry_without_timer", Fault::retry_without_timer, "invariants of Retries", 100},
    {"rename_before_sync", Fault::rename_before_sync, "invariants of Renames", 100,
     directory_renamed},
    {"retry_without_time", Fault::retry_without_time, "invariants of OfferSender", 100,
     leaving_with_history},
    {"client_counted_twice", Fault::client_counted_twice, "invariants of Barriers", 100,
     make_barrier_schedule},
    {"answered_query_counts", Fault::answered_query_counts, "invariants of Positions", 100,
     make_barrier_schedule},
    {"reader_not_renewed", Fault::reader_not_renewed, "invariants of RecentClients", 100,
     make_barrier_schedule},
    {"find_stays_active", Fault::find_stays_active, "invariants of Finds", 100, with_requests},
    {"question_still_counts", Fault::question_still_counts, "invariants of Lookups", 100,
     with_requests},
    {"watched_while_paused", Fault::watched_while_paused, "invariants of ChangeDetector", 100,
     with_requests},
    {"link_key_not_listed", Fault::link_key_not_listed, "invariants of Roster", 100},
};

class FaultTest : public testing::TestWithParam<Planted> {
 protected:
  ~FaultTest() override { planted_fault = Fault::none; }
};

TEST_P(FaultTest, IsFoundByItsChecker) {
  const Planted& p = GetParam();
  std::string others;
  for (std::uint64_t seed = 1; seed <= p.seeds; ++seed) {
    const Schedule schedule = p.make(seed);
    planted_fault = p.fault;
    const Outcome with = p.run(schedule);
    planted_fault = Fault::none;
    const bool found = std::any_of(with.violations.begin(), with.violations.end(),
                                   [&](const Violation& v) { return v.checker == p.checker; });
    if (!found && !with.violations.empty())
      others += "\n  " + std::to_string(seed) + ": " + with.violations.front().checker;
    if (!found || !p.run(schedule).violations.empty()) continue;
    // A run ends at its first broken invariant, so no other class or checker may have objected.
    if (std::string_view(p.checker).starts_with("invariants of ")) {
      for (const Violation& v : with.violations) EXPECT_EQ(v.checker, p.checker) << v.text;
    }
    std::printf("found by \"%s\" under seed %lu\n", p.checker, static_cast<unsigned long>(seed));
    return;
  }
  FAIL() << p.name << " was not found by \"" << p.checker << "\" in " << p.seeds
         << " seeds; others objected:" << others;
}

INSTANTIATE_TEST_SUITE_P(Planted, FaultTest, testing::ValuesIn(kPlanted),
                         [](const testing::TestParamInfo<Planted>& info) {
                           return std::string(info.param.name);
                         });

}  // namespace
}  // namespace syncline::sim
