// The history's policy and the brake. tests/e2e/history_test.py has the commands.
#include <gmock/gmock.h>

#include "node/replica/history/pacer.h"
#include "protocol/control/control.h"
#include "storage/folder/names.h"
#include "storage/index/history_table.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::history_cases {
namespace {

using What = HistoryOrder::What;
constexpr std::uint64_t kHourMs = 3'600'000;
constexpr std::size_t kFileBytes = 40'960, kManyFiles = 180;

// Node 0 writes, and node 1 keeps.
class HistoryTest : public ::testing::Test {
 protected:
  explicit HistoryTest(std::size_t nodes = 2) : farm(nodes, true) {}

  void start(const HistoryPolicy& policy = {}) {
    farm.history = policy;
    for (std::size_t n = 0; n < farm.machines.size(); ++n) restart(n);
    pass(kHourMs - farm.now().wall_ms % kHourMs + 1000);
  }
  void restart(std::size_t n) {
    farm.restart(n);
    farm.feed(n, ScanFinished{1});
    farm.link_all();
  }
  void pass(std::uint64_t ms) {
    farm.advance(ms);
    for (int second = 0; second < 3; ++second) {
      for (auto& machine : farm.machines) machine.folder->settle_retired();
      farm.advance(1000);
    }
  }
  static std::string bytes(char letter) { return std::string(kFileBytes, letter); }
  static std::string kept_path(char letter) {
    return folder_names::past(HashKey(Key32{}).hash(bytes(letter)));
  }
  void write(const std::string& path, char letter) {
    farm.upload(0, path, bytes(letter)), pass(10);
  }
  void remove(const std::string& path) {
    farm.machines[0].disk->app_remove(path);
    farm.observe(0, path), pass(10);
  }
  // Returns the letters whose bytes node 1 keeps.
  std::string kept() {
    std::string letters;
    for (char letter = 'a'; letter <= 'z'; ++letter) {
      if (disk().app_stat(kept_path(letter))) letters += letter;
    }
    return letters;
  }
  HistoryView run(const HistoryOrder& order) {
    Replica& replica = *farm.machines[0].replica;
    const std::uint64_t id = replica.start_history(order, farm.now()).value();
    for (int n = 0; n < 100 && !replica.history_state(id)->over; ++n) pass(10);
    EXPECT_TRUE(replica.history_state(id)->over);
    return *replica.history_state(id);
  }
  std::uint64_t mark() { return pass(10), farm.now().wall_ms - 1; }
  MemoryFileSystem& disk() { return *farm.machines[1].disk; }
  HistorySummary summary() { return farm.machines[1].replica->history_summary(1); }
  void set_quota(std::size_t files) { disk().space_left((files * kFileBytes + 1000) * 10); }

  // Makes and removes files, and starts the rewind that brings them back.
  const HistoryView& start_large_rewind(std::size_t files = kManyFiles) {
    for (std::size_t n = 0; n < files; ++n) farm.upload(0, std::to_string(n), std::to_string(n));
    const std::uint64_t before = mark();
    for (std::size_t n = 0; n < files; ++n)
      farm.machines[0].disk->app_remove(std::to_string(n)), farm.observe(0, std::to_string(n));
    pass(10);
    return start_rewind(before);
  }
  const HistoryView& start_rewind(std::uint64_t at_ms) {
    Replica& replica = *farm.machines[0].replica;
    return *replica.history_state(
        replica.start_history({.what = What::rewind, .at_ms = at_ms}, farm.now()).value());
  }
  bool is_ready(std::size_t n) { return farm.machines[n].replica->readiness().takes_readers(); }

  testing::ReplicaFarm farm;
};

TEST_F(HistoryTest, SharedBytesAreStoredOnceAndExpireWithTheirLastVersion) {
  start();
  write("p", 'a'), write("q", 'a');
  const std::uint64_t before = mark();
  remove("p"), pass(48 * kHourMs), remove("q");
  EXPECT_EQ(summary().bytes, kFileBytes);
  pass(6 * 24 * kHourMs);
  EXPECT_EQ(summary().versions, 1u);
  EXPECT_EQ(kept(), "a");
  const HistoryView refused = run({.what = What::rewind, .at_ms = before});
  EXPECT_THAT(refused.error.value().message, ::testing::HasSubstr("earliest time"));
  EXPECT_EQ(run({.what = What::rewind, .at_ms = *refused.since_ms, .dry_run = true}).restored, 1u);
  pass(48 * kHourMs);
  EXPECT_EQ(kept(), "");
}

TEST_F(HistoryTest, TheQuotaTakesTheOldestFirst) {
  set_quota(2), start({.brake = BrakeMode::off});
  for (const char letter : {'a', 'b', 'c', 'd', 'e'}) write("p", letter);
  EXPECT_EQ(kept(), "cd");
}

TEST_F(HistoryTest, ThinningTakesOldIntermediateVersionsBeforeTheOldest) {
  set_quota(3), start({.brake = BrakeMode::off});
  for (const char letter : {'a', 'b', 'c', 'd'}) write("p", letter);
  pass(2 * kHourMs);
  EXPECT_EQ(kept(), "abc");
  write("p", 'e'), write("p", 'f');
  EXPECT_EQ(kept(), "ade");
}

TEST_F(HistoryTest, AnAlarmPinsAgainstTheQuotaButNotAgainstTheFloor) {
  set_quota(2), start({.brake_files = 2});
  write("p", 'a'), write("q", 'b'), write("r", 'c');
  remove("p"), remove("q"), remove("r");
  restart(1);
  ASSERT_EQ(summary().alarms.size(), 1u);
  for (const char letter : {'x', 'y', 'z'}) write("churn", letter);
  pass(30 * 24 * kHourMs);
  EXPECT_EQ(kept(), "abc");
  disk().space_left(0), pass(60'000);
  EXPECT_EQ(kept(), "bc");
  farm.machines[0].replica->approve(1, farm.node(0), farm.now()), pass(10);
  EXPECT_EQ(kept(), "");
}

TEST_F(HistoryTest, AFileAboveTheQuotaPushesNothingOut) {
  set_quota(2), start();
  write("p", 'a'), remove("p");
  farm.upload(0, "huge", std::string(3 * kFileBytes, 'h')), pass(10), remove("huge");
  EXPECT_EQ(kept(), "a");
  EXPECT_EQ(summary().bytes, kFileBytes);
}

TEST_F(HistoryTest, DeletionsBringNoDiskNearerToItsFloor) {
  start({.max_disk_percent = 100});
  write("p", 'a'), write("q", 'b');
  disk().space_left(kFileBytes / 2);
  remove("p"), remove("q");
  EXPECT_EQ(kept(), "ab");
}

TEST_F(HistoryTest, APinCoversFilesThatAreRenamedOrTouchedFirst) {
  start({.max_disk_percent = 0, .brake_files = 1});
  write("p", 'a'), write("q", 'b'), write("r", 'c'), remove("p");
  farm.machines[0].disk->app_chmod("q", 0600), farm.observe(0, "q");
  farm.machines[0].disk->app_rename("r", "r.locked");
  const DiskState known = farm.machines[0].index->get(1, "r")->disk->state;
  farm.feed(0, Observed{1, farm.machines[0].folder->observe_moved("r.locked", "r", known)});
  pass(10), write("q", 'x'), write("q", 'y'), write("r.locked", 'z');
  pass(30 * 24 * kHourMs);
  EXPECT_EQ(kept(), "abc");
}

TEST_F(HistoryTest, ARejectSparesOthersWorkAndKeepsTheAlarmIfItFails) {
  start({.brake_files = 1});
  write("p", 'a'), write("q", 'b'), write("p", 'x'), write("q", 'y'), write("q", 'z');
  farm.upload(1, "p", bytes('c')), pass(10), write("p", 'x');
  disk().app_remove(kept_path('b'));
  const MassChange alarm = summary().alarms.at(0);
  EXPECT_EQ(
      run({.what = What::reject, .at_ms = alarm.period.first_ms, .writer = alarm.writer}).failed,
      1u);
  EXPECT_EQ(farm.shown(1, "p"), bytes('c'));
  EXPECT_EQ(summary().alarms.at(0).writer, farm.node(0));
}

TEST_F(HistoryTest, APurgeReachesAMemberThatWasAwayAndMakesNoFileLookNew) {
  start();
  farm.machines[0].disk->app_make_directory("d");
  write("d/p", 'a');
  const std::uint64_t before = mark();
  farm.cut(0, 1), write("d/p", 'b');
  ASSERT_TRUE(farm.machines[0].replica->purge_history(1, "d", farm.now()));
  pass(10), write("d/p", 'c');
  farm.link_all(), pass(10);
  EXPECT_EQ(kept(), "");
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before, .remove_new = true}).failed, 1u);
  EXPECT_EQ(farm.shown(1, "d/p"), bytes('c'));
}

TEST_F(HistoryTest, AForgedPastVersionIsNotListed) {
  farm.signed_logs = true, start();
  write("p", 'a'), write("p", 'b');
  HistoryTable table(*farm.machines[1].index, 1);
  HistoryRow forged = table.list("p", false, "", 1).at(0);
  forged.has_bytes = false, forged.record.hlc = forged.record.hlc.next();
  table.insert(forged);
  EXPECT_EQ(run({.path = "p"}).versions.size(), 2u);
}

TEST_F(HistoryTest, CatchingUpOnDaysIsNoMassChange) {
  start({.brake_files = 2});
  write("p", 'a'), write("q", 'b');
  farm.cut(0, 1);
  remove("p"), pass(24 * kHourMs), remove("q");
  farm.link_all(), pass(10);
  EXPECT_EQ(kept(), "ab");
  EXPECT_TRUE(summary().alarms.empty());
}

TEST_F(HistoryTest, DamagedBytesAreNeverRestored) {
  start();
  write("p", 'a');
  const std::uint64_t before = mark();
  write("p", 'b');
  disk().app_write(kept_path('a'), bytes('x'));
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before}).failed, 1u);
  for (std::size_t n : {0, 1}) EXPECT_EQ(farm.shown(n, "p"), bytes('b'));
}

TEST_F(HistoryTest, AHardLinkCannotChangeWhatIsKeptEvenWithoutExchange) {
  disk().without_exchange(), start();
  write("p", 'a');
  disk().app_link("p", "second"), farm.observe(1, "p");
  write("p", 'b');
  disk().app_write("second", "evil");
  EXPECT_EQ(disk().app_read(kept_path('a')), bytes('a'));
}

TEST_F(HistoryTest, AStartRemovesFilesThatNoVersionClaims) {
  start();
  write("p", 'a'), write("p", 'b');
  disk().app_make_directory(parent_path(kept_path('z')));
  disk().app_write(kept_path('z'), bytes('z'));
  restart(1), pass(10);
  EXPECT_EQ(kept(), "a");
}

TEST_F(HistoryTest, AConflictCountsButNeverExpiresAndIsRestoredLikeAnyVersion) {
  start();
  farm.cut(0, 1);
  write("p", 'a');
  farm.upload(1, "p", bytes('b'));
  farm.link_all(), pass(10), pass(30 * 24 * kHourMs);
  EXPECT_EQ(summary().bytes, kFileBytes);
  const HistoryView listed = run({.path = "p"});
  ASSERT_EQ(listed.versions.size(), 2u);
  EXPECT_EQ(listed.versions[1].holders.size(), 2u);
  run({.what = What::version, .path = "p", .match = conflict_id(listed.versions[1].record)});
  EXPECT_EQ(farm.shown(1, "p"), bytes('a'));
  EXPECT_EQ(farm.machines[1].index->counts(1).open_conflicts, 0u);
}

TEST_F(HistoryTest, APurgeErasesConflictsAndSparesTheLiveVersion) {
  start();
  farm.cut(0, 1);
  write("p", 'a');
  farm.upload(1, "p", bytes('b'));
  farm.link_all(), pass(10);
  ASSERT_TRUE(farm.machines[0].replica->purge_history(1, "p", farm.now()));
  pass(10), remove("p"), pass(10'000);
  EXPECT_EQ(kept(), "b");
  for (auto& machine : farm.machines) EXPECT_TRUE(machine.folder->versions()->empty());
}

TEST_F(HistoryTest, ARestartDoesNotSaveAPurgedLoser) {
  start();
  farm.cut(0, 1);
  write("p", 'a');
  farm.upload(1, "p", bytes('b'));
  farm.link_all(), pass(10);
  ASSERT_TRUE(farm.machines[0].replica->purge_history(1, "p", farm.now()));
  pass(10), restart(1);
  Folder& folder = *farm.machines[1].folder;
  ASSERT_EQ(folder.versions()->size(), 1u);
  farm.feed(1, KeptFound{1, *folder.versions()}), pass(10'000);
  EXPECT_TRUE(folder.versions()->empty());
}

TEST_F(HistoryTest, ARejectReachesBackOverDamageThatDoesNotCountUntilAPause) {
  start({.brake_files = 1, .brake_percent = 1});
  farm.upload(0, "empty", ""), write("optimised", 'a'), write("shrunk", 'b'), write("last", 'c');
  const std::string half(kFileBytes / 2, 'x');
  farm.upload(0, "optimised", half), pass(10);
  farm.machines[0].disk->app_remove("empty"), farm.observe(0, "empty"), farm.advance(600);
  farm.upload(0, "shrunk", half), farm.advance(600);
  remove("last");
  const MassChange alarm = summary().alarms.at(0);
  run({.what = What::reject, .at_ms = alarm.period.first_ms, .writer = alarm.writer});
  EXPECT_EQ(farm.shown(1, "empty"), "");
  EXPECT_TRUE(farm.shown(1, "shrunk") == bytes('b'));
  EXPECT_TRUE(farm.shown(1, "optimised") == half);
}

TEST_F(HistoryTest, ALockFileThatComesAndGoesDoesNotProlongAMassChange) {
  start({.brake_files = 1});
  write("p", 'a');
  for (int n = 0; n < 120; ++n) {
    farm.upload(0, "lock", ""), farm.advance(250);
    farm.machines[0].disk->app_remove("lock"), farm.observe(0, "lock"), farm.advance(250);
  }
  remove("p");
  const Period period = summary().alarms.at(0).period;
  EXPECT_LT(period.last_ms - period.first_ms, 11'000u);
}

TEST_F(HistoryTest, ARewindGoesOnAfterARestartAndSparesLaterWrites) {
  start();
  write("p", 'a'), write("q", 'b');
  const std::uint64_t before = mark();
  remove("p"), remove("q");
  farm.held = [](const auto& packet) { return packet.template is<HistoryPage>(); };
  ASSERT_TRUE(
      farm.machines[0].replica->start_history({.what = What::rewind, .at_ms = before}, farm.now()));
  pass(10), write("q", 'c');
  ASSERT_EQ(farm.shown(1, "p"), "(nothing)");
  farm.held = nullptr;
  restart(0), pass(10);
  EXPECT_EQ(farm.shown(1, "p"), bytes('a'));
  EXPECT_EQ(farm.shown(1, "q"), bytes('c'));
}

TEST_F(HistoryTest, ChurnRaisesAnAlarmBeforeItPushesAnythingOut) {
  set_quota(6), start();
  write("p", 'a');
  const std::uint64_t before = mark();
  remove("p"), pass(24 * kHourMs);
  // Slowly, and shrinking like an optimiser.
  for (std::size_t n = 1; n < 15; ++n)
    farm.upload(0, "big", std::string(kFileBytes - n, 'x')), pass(kHourMs / 4);
  ASSERT_EQ(summary().alarms.size(), 1u);
  EXPECT_EQ(summary().alarms[0].writer, farm.node(0));
  EXPECT_EQ(kept(), "a");
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before}).restored, 1u);
}

TEST_F(HistoryTest, EverydayTurnoverAndAnOptimiserAreNoChurn) {
  set_quota(4), start();
  for (char letter = 'a'; letter < 'g'; ++letter) write({letter}, letter);
  for (char letter = 'g'; letter < 'z'; ++letter) write("p", letter), pass(2 * kHourMs);
  for (char letter = 'a'; letter < 'g'; ++letter)
    farm.upload(0, {letter}, std::string(kFileBytes / 2, letter)), pass(10);
  EXPECT_TRUE(summary().alarms.empty());
}

TEST_F(HistoryTest, ARewindKeepsPaceWithTheSlowestMember) {
  farm.signed_logs = true, start();
  const HistoryView& view = start_large_rewind();
  farm.held = [](const auto& packet) { return packet.template is<Probe>(); };
  pass(10), pass(10);
  EXPECT_GT(view.restored, 0u);
  EXPECT_LE(view.restored, core::Pacer::kBatchesInFlight * core::Pacer::kBatchSize);
  farm.held = nullptr;
  pass(10);
  EXPECT_TRUE(view.over);
  EXPECT_EQ(farm.machines[1].index->counts(1).files, kManyFiles);
}

struct ThreeHistoriesTest : HistoryTest {
  ThreeHistoriesTest() : HistoryTest(3) {}
};

// A minute for its list, 20 s for its confirmations, and one timeout for its bytes.
TEST_F(ThreeHistoriesTest, ARewindPassesAMemberWithAStuckDisk) {
  constexpr std::size_t kFiles = 900;
  start();
  const HistoryView& view = start_large_rewind(kFiles);
  farm.machines[2].slow = true;
  for (int second = 0; second < 100; ++second) farm.advance(1000);
  EXPECT_TRUE(view.over);
  EXPECT_EQ(view.restored, kFiles);
  EXPECT_EQ(view.failed, 0u);
}

TEST_F(HistoryTest, TheNodeThatRewindsStaysReady) {
  start(), start_large_rewind();
  farm.held = [](const auto& packet) { return packet.template is<Piece>(); };
  pass(10);
  EXPECT_GT(farm.machines[0].index->counts(1).pending, 64u);
  EXPECT_TRUE(is_ready(0));
}

TEST_F(HistoryTest, EndlessPagesDoNotStallARewind) {
  start();
  farm.upload(1, "p", bytes('a'));
  const std::uint64_t before = mark();
  farm.upload(1, "p", bytes('b')), pass(10);
  farm.held = [](const auto& packet) { return packet.template is<HistoryQuery>(); };
  const HistoryView& view = start_rewind(before);
  for (int n = 0; n < 40 && !view.over; ++n) {
    pass(30'000);
    for (const auto& packet : std::exchange(farm.packets, {})) {
      const auto query = std::get<HistoryQuery>(*decode(packet.message));
      const HistoryPage page{.id = query.id, .since_ms = 1, .upto = query.after + 'a'};
      farm.feed(0, Received{farm.node(1), encode(Message(page))});
    }
  }
  EXPECT_EQ(view.absent, std::vector{farm.node(1)});
  EXPECT_EQ(farm.shown(0, "p"), bytes('a'));
}

TEST_F(HistoryTest, AFlappingLinkDoesNotStallARewind) {
  start();
  const std::uint64_t before = mark();
  farm.held = [](const auto& packet) {
    return packet.template is<HistoryPage>() || packet.template is<Entries>();
  };
  farm.upload(1, "announced but never sent", "x");
  const HistoryView& view = start_rewind(before);
  for (int n = 0; n < 60 && !view.over; ++n) farm.cut(0, 1), farm.link_all(), pass(30'000);
  EXPECT_EQ(view.absent, std::vector{farm.node(1)});
}

}  // namespace
}  // namespace syncline::history_cases
