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

TEST_F(UndoneTest, ARewindEndsAHoldAndTheNextMassChangeIsANewAlarm) {
  delete_all(MassChangeMode::hold);
  rewind();
  EXPECT_THAT(counts(), Each(0u));
  pass(kHourMs);
  for (const char* path : {"p0", "p1", "p2"}) remove(path);
  EXPECT_THAT(counts(), Each(3u));
  EXPECT_EQ(farm.shown(1, "p2"), bytes('c'));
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
