// Past versions, purges and rewinds. tests/e2e/history_test.py has the commands.
#include "node/replica/history/pacer.h"
#include "storage/folder/version_files.h"
#include "tests/unit/node/replica/history_fixture.h"

namespace syncline::history_cases {
namespace {

TEST_F(HistoryTest, SharedBytesAreStoredOnceAndExpireWithTheirLastVersion) {
  start();
  write("p", 'a');
  write("q", 'a');
  const std::uint64_t before = mark();
  remove("p");
  pass(48 * kHourMs);
  remove("q");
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

TEST_F(HistoryTest, ARejectSparesOthersWorkAndKeepsTheAlarmIfItFails) {
  start({.mass_change_files = 1});
  write("p", 'a');
  write("q", 'b');
  pass(kHourMs);
  write("p", 'x');
  write("q", 'y');
  write("q", 'z');
  farm.upload(1, "p", bytes('c'));
  pass(10);
  write("p", 'x');
  disk().app_remove(kept_path('b'));
  const MassChange alarm = summary().alarms.at(0);
  EXPECT_EQ(
      run({.what = What::reject, .at_ms = alarm.period.first_ms, .writer = alarm.writer}).failed,
      1u);
  EXPECT_EQ(farm.shown(1, "p"), bytes('c'));
  EXPECT_EQ(summary().alarms.at(0).writer, farm.node(0));
}

TEST_F(HistoryTest, ARejectReportsADroppedShortLivedFileAndEndsTheHold) {
  start({.max_disk_percent = 0,
         .mass_change = MassChangeMode::hold,
         .mass_change_files = 3,
         .mass_change_percent = 70});
  write_old("abc");
  write("session", 's');
  pass(10);
  farm.machines[0].disk->app_remove("session");
  farm.observe(0, "session");
  farm.advance(1'500);
  ASSERT_TRUE(summary().alarms.empty());
  for (const char* path : {"p0", "p1", "p2"}) {
    farm.machines[0].disk->app_remove(path);
    farm.observe(0, path);
  }
  pass(10);
  ASSERT_FALSE(summary().alarms.at(0).held_on.empty());
  const HistoryView done = reject();
  EXPECT_EQ(std::tuple(done.restored, done.failed, done.spared), std::tuple(3u, 0u, 1u));
  EXPECT_EQ(done.spared_paths.at(0).path, "session");
  pass(10);
  EXPECT_TRUE(summary().alarms.empty());
}

TEST_F(HistoryTest, ARewindRemovesATreeOfVeryLongPaths) {
  start();
  write("p", 'a');
  const std::uint64_t before = mark();
  remove("p");
  std::string path = "p";
  for (int depth = 0; depth < 12; ++depth, path += '/' + std::string(110, 'd')) {
    farm.machines[0].disk->app_make_directory(path);
    farm.observe(0, path);
  }
  write(path, 'x');
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before, .remove_new = true}).failed, 0u);
  pass(10);
  pass(10);
  EXPECT_TRUE(farm.shown(1, "p") == bytes('a'));
}

// The peer hears only of the directory's second version. Neither version has a time of its own.
TEST_F(HistoryTest, ARewindRemovesANewDirectoryThatWasCreatedForItsFile) {
  start();
  const std::uint64_t before = mark();
  pass(10);
  farm.cut(0, 1);
  MemoryFileSystem& site = *farm.machines[0].disk;
  site.app_make_directory("d");
  write("d/p", 'a');
  farm.link_all();
  pass(10);
  remove("d/p");
  remove("d");
  run({.what = What::rewind, .at_ms = before, .remove_new = true});
  pass(10);
  EXPECT_FALSE(site.app_stat("d"));
}

TEST_F(HistoryTest, APurgeReachesAMemberThatWasAwayAndMakesNoFileLookNew) {
  start();
  farm.machines[0].disk->app_make_directory("d");
  write("d/p", 'a');
  const std::uint64_t before = mark();
  farm.cut(0, 1);
  write("d/p", 'b');
  ASSERT_TRUE(farm.machines[0].replica->purge_history(1, "d", farm.now()));
  pass(10);
  write("d/p", 'c');
  farm.link_all();
  pass(10);
  EXPECT_EQ(kept(), "");
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before, .remove_new = true}).failed, 1u);
  EXPECT_EQ(farm.shown(1, "d/p"), bytes('c'));
}

TEST_F(HistoryTest, AForgedPastVersionIsNotListed) {
  start();
  write("p", 'a');
  write("p", 'b');
  HistoryTable table(*farm.machines[1].index, 1);
  HistoryRow forged = table.list("p", false, "", 1).at(0);
  forged.has_bytes = false;
  forged.record.hlc = forged.record.hlc.next();
  table.insert(forged);
  EXPECT_EQ(run({.path = "p"}).versions.size(), 2u);
}

TEST_F(HistoryTest, CatchingUpOnDaysIsNoMassChange) {
  start({.mass_change_files = 2});
  write("p", 'a');
  write("q", 'b');
  farm.cut(0, 1);
  remove("p");
  pass(24 * kHourMs);
  remove("q");
  farm.link_all();
  pass(10);
  EXPECT_EQ(kept(), "ab");
  EXPECT_TRUE(summary().alarms.empty());
}

TEST_F(HistoryTest, AnUploadInChunksIsNoMassChange) {
  start({.mass_change_files = 3, .mass_change_percent = 1});
  for (std::size_t chunks = 1; chunks <= 10; ++chunks) {
    farm.upload(0, "video", std::string(chunks * 100, 'v'));
    pass(10);
  }
  EXPECT_TRUE(summary().alarms.empty());
}

TEST_F(HistoryTest, DamagedBytesAreNeverRestored) {
  start();
  write("p", 'a');
  const std::uint64_t before = mark();
  write("p", 'b');
  disk().app_write(kept_path('a'), bytes('x'));
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before}).failed, 1u);
  for (std::size_t n : {0u, 1u}) EXPECT_EQ(farm.shown(n, "p"), bytes('b'));
}

// Otherwise it would win over a rewind or a write that its node has not heard of yet.
TEST_F(HistoryTest, AReplacementForLostBytesGetsNoNewTimestamp) {
  start();
  write("p", 'a');
  const std::uint64_t before = mark();
  write("p", 'b');
  disk().app_write(kept_path('a'), bytes('x'));
  const std::uint64_t began_ms = farm.now().wall_ms;
  run({.what = What::rewind, .at_ms = before});
  const Index& index = *farm.machines[0].index;
  for (int n = 0; n < 100 && index.counts(1).pending > 0; ++n) pass(10'000);
  ASSERT_EQ(index.counts(1).pending, 0u);
  EXPECT_EQ(index.get(1, "p")->live->hlc.ms(), began_ms);
}

TEST_F(HistoryTest, AHardLinkCannotChangeAKeptVersionEvenWithoutExchange) {
  disk().without_exchange();
  start();
  write("p", 'a');
  disk().app_link("p", "second");
  farm.observe(1, "p");
  write("p", 'b');
  disk().app_write("second", "evil");
  EXPECT_EQ(disk().app_read(kept_path('a')), bytes('a'));
}

// Node 1 hears of the first old names before the last new ones, because the log has lost the names
// in between.
TEST_F(HistoryTest, FilesThatWereRenamedTwiceDuringAnAbsenceRaiseNoAlarm) {
  start({.mass_change_files = 4});
  write_old("abcdef");
  farm.cut(0, 1);
  for (const auto& [from, to] : {std::pair("p", "q"), {"q", "r"}}) {
    for (char n = 0; n < 6; ++n) {
      write(to + std::to_string(n), static_cast<char>('a' + n));
      remove(from + std::to_string(n));
    }
  }
  farm.link_all();
  pass(kHourMs);
  EXPECT_TRUE(summary().alarms.empty());
}

TEST_F(HistoryTest, DeletionsRaiseAnAlarmOnlyIfNoNewNamesFollow) {
  start({.mass_change_files = 4});
  write_old("abcdef");
  const auto remove_all = [this](const std::string& prefix) {
    for (int n = 0; n < 6; ++n) {
      farm.machines[0].disk->app_remove(prefix + std::to_string(n));
      farm.observe(0, prefix + std::to_string(n));
    }
    farm.run();
  };
  remove_all("p");
  for (char n = 0; n < 6; ++n)
    farm.upload(0, "q" + std::to_string(n), bytes(static_cast<char>('a' + n)));
  farm.run();
  pass(10);
  pass(kHourMs);
  EXPECT_TRUE(summary().alarms.empty());
  remove_all("q");
  pass(10);
  EXPECT_EQ(summary().alarms.size(), 1u);
}

TEST_F(HistoryTest, FilesThatReturnOneByOnePostponeAnAlarmByAMinuteAtMost) {
  start({.mass_change_files = 4});
  const auto name = [](int n) { return std::to_string(1000 + n); };
  for (int n = 0; n < 200; ++n) farm.upload(0, name(n), name(n));
  pass(kHourMs);
  for (int n = 0; n < 200; ++n) {
    farm.machines[0].disk->app_remove(name(n));
    farm.observe(0, name(n));
  }
  farm.run();
  for (int n = 0; n < 62; ++n) {
    farm.upload(0, "new" + name(n), name(n));
    farm.run();
    farm.advance(1000);
    ASSERT_TRUE(n > 10 || summary().alarms.empty());
  }
  EXPECT_EQ(summary().alarms.size(), 1u);
}

TEST_F(HistoryTest, AStartRemovesFilesThatNoVersionClaims) {
  start();
  write("p", 'a');
  write("p", 'b');
  disk().app_make_directory(parent_path(kept_path('z')));
  disk().app_write(kept_path('z'), bytes('z'));
  restart(1);
  pass(10);
  EXPECT_EQ(kept(), "a");
}

TEST_F(HistoryTest, AConflictCountsButNeverExpiresAndIsRestoredLikeAnyVersion) {
  start();
  farm.cut(0, 1);
  write("p", 'a');
  farm.upload(1, "p", bytes('b'));
  farm.link_all();
  pass(10);
  pass(30 * 24 * kHourMs);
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
  farm.link_all();
  pass(10);
  ASSERT_TRUE(farm.machines[0].replica->purge_history(1, "p", farm.now()));
  pass(10);
  remove("p");
  pass(10'000);
  EXPECT_EQ(kept(), "b");
  for (auto& machine : farm.machines) EXPECT_TRUE(machine.folder->versions().list()->empty());
}

TEST_F(HistoryTest, ARestartDoesNotSaveAPurgedLoser) {
  start();
  farm.cut(0, 1);
  write("p", 'a');
  farm.upload(1, "p", bytes('b'));
  farm.link_all();
  pass(10);
  ASSERT_TRUE(farm.machines[0].replica->purge_history(1, "p", farm.now()));
  pass(10);
  restart(1);
  Folder& folder = *farm.machines[1].folder;
  ASSERT_EQ(folder.versions().list()->size(), 1u);
  farm.feed(1, KeptFound{1, *folder.versions().list()});
  pass(10'000);
  EXPECT_TRUE(folder.versions().list()->empty());
}

TEST_F(HistoryTest, ARejectAlsoUndoesUncountedDamageSinceTheLastPause) {
  start({.mass_change_files = 1, .mass_change_percent = 1});
  farm.upload(0, "empty", "");
  write("optimised", 'a');
  write("shrunk", 'b');
  write("last", 'c');
  const std::string half(kFileBytes / 2, 'x');
  farm.upload(0, "optimised", half);
  pass(10);
  farm.machines[0].disk->app_remove("empty");
  farm.observe(0, "empty");
  farm.advance(600);
  farm.upload(0, "shrunk", half);
  farm.advance(600);
  remove("last");
  const MassChange alarm = summary().alarms.at(0);
  run({.what = What::reject, .at_ms = alarm.period.first_ms, .writer = alarm.writer});
  EXPECT_EQ(farm.shown(1, "empty"), "");
  EXPECT_TRUE(farm.shown(1, "shrunk") == bytes('b'));
  EXPECT_TRUE(farm.shown(1, "optimised") == half);
}

TEST_F(HistoryTest, ALockFileThatComesAndGoesDoesNotProlongAMassChange) {
  start({.mass_change_files = 1});
  write("p", 'a');
  for (int n = 0; n < 120; ++n) {
    farm.upload(0, "lock", "");
    farm.advance(250);
    farm.machines[0].disk->app_remove("lock");
    farm.observe(0, "lock");
    farm.advance(250);
  }
  remove("p");
  const Period period = summary().alarms.at(0).period;
  EXPECT_LT(period.last_ms - period.first_ms, 11'000u);
}

TEST_F(HistoryTest, ARewindGoesOnAfterARestartAndSparesLaterWrites) {
  start();
  write("p", 'a');
  write("q", 'b');
  const std::uint64_t before = mark();
  remove("p");
  remove("q");
  farm.held = [](const auto& packet) { return packet.template is<HistoryPage>(); };
  ASSERT_TRUE(
      farm.machines[0].replica->start_history({.what = What::rewind, .at_ms = before}, farm.now()));
  pass(10);
  write("q", 'c');
  ASSERT_EQ(farm.shown(1, "p"), "(nothing)");
  farm.held = nullptr;
  restart(0);
  pass(10);
  EXPECT_EQ(farm.shown(1, "p"), bytes('a'));
  EXPECT_EQ(farm.shown(1, "q"), bytes('c'));
}

TEST_F(HistoryTest, ARewindKeepsPaceWithTheSlowestMember) {
  start();
  const HistoryView& view = start_large_rewind();
  farm.held = [](const auto& packet) { return packet.template is<Probe>(); };
  pass(10);
  pass(10);
  EXPECT_GT(view.restored, 0u);
  EXPECT_LE(view.restored, core::Pacer::kBatchesInFlight * core::Pacer::kBatchSize);
  farm.held = nullptr;
  pass(10);
  EXPECT_TRUE(view.over);
  EXPECT_EQ(farm.machines[1].index->counts(1).files, kManyFiles);
}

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
  start();
  start_large_rewind();
  farm.held = [](const auto& packet) { return packet.template is<Piece>(); };
  pass(10);
  EXPECT_GT(farm.machines[0].index->counts(1).pending, 64u);
  EXPECT_TRUE(is_ready(0));
}

TEST_F(HistoryTest, EndlessPagesDoNotStallARewind) {
  start();
  farm.upload(1, "p", bytes('a'));
  const std::uint64_t before = mark();
  farm.upload(1, "p", bytes('b'));
  pass(10);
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

TEST_F(HistoryTest, AFlappingConnectionDoesNotStallARewind) {
  start();
  const std::uint64_t before = mark();
  farm.held = [](const auto& packet) {
    return packet.template is<HistoryPage>() || packet.template is<Entries>();
  };
  farm.upload(1, "announced but never sent", "x");
  const HistoryView& view = start_rewind(before);
  for (int n = 0; n < 60 && !view.over; ++n) {
    farm.cut(0, 1);
    farm.link_all();
    pass(30'000);
  }
  EXPECT_EQ(view.absent, std::vector{farm.node(1)});
}

}  // namespace
}  // namespace syncline::history_cases
