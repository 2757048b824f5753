// When a rewind ends a mass-change alarm, and what the servers count.
#include "tests/unit/node/replica/history_fixture.h"

namespace syncline::history_cases {
namespace {

using ::testing::Each;

// Node 0 deletes four old files. The second one raises the alarm.
struct UndoneTest : HistoryTest {
  UndoneTest() : HistoryTest(3) {}

  void delete_all(MassChangeMode mode = MassChangeMode::alarm) {
    start({.mass_change = mode, .mass_change_files = 2});
    write_old("abcd");
    before_ms = mark();
    for (const char* path : {"p0", "p1", "p2", "p3"}) remove(path);
  }
  void rewind(const std::string& path = "") {
    EXPECT_EQ(run({.what = What::rewind, .path = path, .at_ms = before_ms}).failed, 0u);
    pass(10);
  }
  // Deletes a file now. Returns what node 0 will find when it gets round to reading the path.
  Observation remove_unread(const std::string& path) {
    farm.machines[0].disk->app_remove(path);
    Observation absence = farm.machines[0].folder->observe(path, {});
    absence.removed_ms = farm.now().wall_ms;
    farm.advance(10);
    return absence;
  }
  // Returns the files of each node's alarm, or 0 for none.
  std::vector<std::uint64_t> counts() {
    std::vector<std::uint64_t> files;
    for (const auto& machine : farm.machines) {
      const auto alarms = machine.replica->history_summary(1).alarms;
      files.push_back(alarms.empty() ? 0 : alarms.front().files);
    }
    return files;
  }

  std::uint64_t before_ms = 0;
};

TEST_F(UndoneTest, OnlyTheLastFileThatComesBackEndsTheAlarm) {
  delete_all();
  for (const char* path : {"p0", "p1", "p2"}) {
    rewind(path);
    EXPECT_THAT(counts(), Each(4u)) << path;
  }
  run({.what = What::undelete, .match = "p3"});
  pass(10);
  EXPECT_THAT(counts(), Each(0u));
}

// Node 0 has rewritten p0 and p1, which has raised the alarm.
struct FurtherMassChangeTest : UndoneTest {
  FurtherMassChangeTest() {
    start({.mass_change_files = 2});
    write_old("abcd");
    write("p0", 'x');
    write("p1", 'y');
    pass(kHourMs);
  }
  std::uint64_t repeats() { return summary().alarms.at(0).repeats; }
};

TEST_F(FurtherMassChangeTest, IsReportedAgain) {
  EXPECT_EQ(repeats(), 0u);
  remove("p0");
  remove("p2");
  EXPECT_EQ(repeats(), 1u);
  EXPECT_EQ(farm.machines[0].replica->history_summary(1).alarms.at(0).repeats, 1u);
}

TEST_F(FurtherMassChangeTest, IsNotTheDeletionOfWhatTheWriterHasAdded) {
  for (const char letter : std::string("mnop")) write(std::string("new ") + letter, letter);
  for (const char letter : std::string("mnop")) remove(std::string("new ") + letter);
  EXPECT_EQ(repeats(), 0u);
}

TEST_F(UndoneTest, AMassChangeThatGoesOnIsReportedOnce) {
  start({.mass_change_files = 20});
  for (int n = 0; n < 200; ++n) farm.upload(0, std::to_string(n), std::to_string(1000 + n));
  pass(kHourMs);
  for (int n = 0; n < 200; ++n) {
    farm.machines[0].disk->app_remove(std::to_string(n));
    farm.observe(0, std::to_string(n));
    farm.advance(n % 20 == 19 ? 2'300 : 1);
  }
  pass(10);
  EXPECT_EQ(summary().alarms.at(0).repeats, 0u);
}

TEST_F(UndoneTest, TheHistoryShowsARestoredVersionAtTheTimeOfItsWriting) {
  delete_all();
  HistoryOrder order{.what = What::rewind, .at_ms = before_ms, .dry_run = true};
  order.began = run(order).began;
  const std::uint64_t confirmed_ms = mark();
  order.dry_run = false;
  EXPECT_EQ(run(order).restored, 4u);
  EXPECT_EQ(run({.what = What::rewind, .at_ms = confirmed_ms, .remove_new = true}).removed, 4u);
}

TEST_F(UndoneTest, ARestoreThatGoesOnAfterARestartStillLeavesItsPausesOut) {
  start();
  write_old("abc");
  remove("p0");
  const std::uint64_t first_ms = mark();
  remove("p1");
  const Pauses pauses{{{first_ms, mark()}}};
  remove("p2");
  farm.held = [](const auto& packet) { return packet.template is<HistoryPage>(); };
  const HistoryOrder order{.what = What::undelete, .targets = {{.pauses = pauses}}};
  ASSERT_TRUE(farm.machines[0].replica->start_history(order, farm.now()));
  pass(10);
  restart(0);
  farm.held = nullptr;
  pass(10);
  pass(10);
  EXPECT_TRUE(farm.shown(1, "p0") == bytes('a') && farm.shown(1, "p2") == bytes('c'));
  EXPECT_EQ(farm.shown(1, "p1"), "(nothing)");
}

TEST_F(UndoneTest, ACheckOfAnOldRejectionIgnoresChangesOfOtherServers) {
  start();
  write_old("ab");
  before_ms = mark();
  write("p0", 'c');
  farm.upload(1, "p1", bytes('d'));
  farm.run();
  pass(8 * 24 * kHourMs);
  HistoryOrder check{.what = What::check, .at_ms = before_ms, .dry_run = true};
  EXPECT_EQ(run(check).unverified, 2u);
  check.writer = farm.node(0);
  const HistoryView view = run(check);
  ASSERT_EQ(view.unverified, 1u);
  EXPECT_EQ(view.unverified_paths.front().path, "p0");
}

TEST_F(UndoneTest, ARewindEndsAHoldAndTheNextMassChangeIsANewAlarm) {
  delete_all(MassChangeMode::hold);
  rewind();
  EXPECT_THAT(counts(), Each(0u));
  pass(kHourMs);
  for (const char* path : {"p0", "p1", "p2"}) remove(path);
  EXPECT_THAT(counts(), Each(3u));
  EXPECT_EQ(farm.shown(1, "p2"), bytes('c'));
}

TEST_F(UndoneTest, TheRewindThatTheAlarmNamesUndoesDeletionsThatArriveOutOfOrder) {
  start({.mass_change = MassChangeMode::hold, .mass_change_files = 2});
  write_old("abcd");
  std::vector<Observation> absences;
  for (const char* path : {"p0", "p1", "p2", "p3"}) absences.push_back(remove_unread(path));
  for (; !absences.empty(); absences.pop_back()) farm.tell(0, absences.back());
  pass(10);
  EXPECT_THAT(counts(), Each(4u));
  before_ms = summary().alarms.at(0).period.first_ms;
  rewind();
  EXPECT_THAT(counts(), Each(0u));
  for (std::size_t n = 0; n < farm.machines.size(); ++n)
    EXPECT_TRUE(farm.shown(n, "p0") == bytes('a') && farm.shown(n, "p1") == bytes('b')) << n;
}

TEST_F(UndoneTest, ChangesStillUnreadAtARejectRaiseANewAlarm) {
  start({.mass_change = MassChangeMode::hold, .mass_change_files = 2});
  write_old("abcdef");
  std::vector<Observation> absences;
  for (const char* path : {"p0", "p1", "p2", "p3", "p4", "p5"})
    absences.push_back(remove_unread(path));
  for (const std::size_t first : {0u, 3u}) {
    for (std::size_t n = first; n < first + 3; ++n) farm.tell(0, absences[n]);
    pass(10);
    ASSERT_THAT(counts(), Each(3u));
    EXPECT_EQ(reject().failed, 0u);
    pass(10);
    EXPECT_THAT(counts(), Each(0u));
  }
  EXPECT_EQ(farm.shown(0, "p5"), bytes('f'));
}

TEST_F(UndoneTest, ARejectUndoesALateDeletionOfTheBurstButNoneFromBeforeAPause) {
  start({.mass_change_files = 3});
  write_old("abcde");
  const Observation everyday = remove_unread("p0");
  pass(10'000);
  const Observation first_of_burst = remove_unread("p1");
  for (const char* path : {"p2", "p3", "p4"}) farm.tell(0, remove_unread(path));
  pass(10);
  ASSERT_THAT(counts(), Each(3u));
  farm.tell(0, everyday);
  farm.tell(0, first_of_burst);
  pass(10);
  EXPECT_EQ(reject().restored, 4u);
  EXPECT_EQ(farm.shown(1, "p0"), "(nothing)");
  EXPECT_TRUE(farm.shown(1, "p1") == bytes('b'));
}

TEST_F(UndoneTest, AnApplicationCannotEndTheAlarmByPuttingTheFilesBack) {
  delete_all();
  write_old("abcd");
  EXPECT_THAT(counts(), Each(::testing::Gt(0u)));
}

TEST_F(UndoneTest, AFileThatIsDestroyedAgainKeepsTheAlarm) {
  delete_all();
  rewind("p0");
  write("p0", 'x');
  for (const char* path : {"p1", "p2", "p3"}) rewind(path);
  EXPECT_THAT(counts(), Each(4u));
}

TEST_F(UndoneTest, AHeldDeletionOfANewerUploadKeepsTheAlarm) {
  delete_all(MassChangeMode::hold);
  farm.upload(1, "upload", bytes('u'));
  pass(10);
  remove("upload");
  rewind();
  EXPECT_THAT(counts(), Each(4u));
  EXPECT_EQ(farm.shown(1, "upload"), bytes('u'));
}

TEST_F(UndoneTest, AClusterWithoutAnyHistoryCountsAllFiles) {
  start({.days = 0, .mass_change_files = 2});
  write_old("abcde");
  for (const char* path : {"p0", "p1", "p2"}) remove(path);
  pass(10);
  EXPECT_THAT(counts(), Each(3u));
  for (const char* path : {"p3", "p4"}) remove(path);
  pass(10);
  EXPECT_THAT(counts(), Each(5u));
}

TEST_F(UndoneTest, ANodeWithoutTheHistoryShowsTheSameCountAndProlongsNoWarning) {
  start({.mass_change_files = 2});
  farm.history.days = 0;
  restart(2);
  write_old("abcde");
  for (const char* path : {"p0", "p1", "p2", "p3"}) remove(path);
  pass(10);
  EXPECT_THAT(counts(), Each(4u));
  pass(20 * kHourMs);
  remove("p4");
  pass(10);
  EXPECT_THAT(counts(), Each(5u));
  pass(5 * kHourMs);
  EXPECT_THAT(counts(), Each(0u));
}

}  // namespace
}  // namespace syncline::history_cases
