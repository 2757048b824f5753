// Directories get their mtime back after an apply. Waiting directories cause no work.
#include <gtest/gtest.h>

#include "node/replica/base/path_timers.h"
#include "node/replica/observer/finding.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::directory_times_cases {
namespace {

using Farm = testing::ReplicaFarm;

TEST(PathTimersTest, GivesWhatIsDueAndKeepsItUntilItIsSettled) {
  core::PathTimers times;
  times.set("late", 30), times.set("early", 10), times.set("moved", 15);
  times.set("moved", 40);
  EXPECT_EQ(times.next_ms(), 10u);
  EXPECT_EQ(times.take_due(9), std::vector<std::string>{});
  EXPECT_EQ(times.take_due(30), (std::vector<std::string>{"early", "late"}));
  EXPECT_TRUE(times.contains("early"));
  EXPECT_FALSE(times.is_running("early"));
  EXPECT_EQ(times.next_ms(), 40u);
  times.set("early", 35), times.erase("late"), times.erase("moved");
  EXPECT_EQ(times.take_due(100), (std::vector<std::string>{"early"}));
  times.erase("early");
  EXPECT_TRUE(times.empty());
}

class DirectoryTimesTest : public ::testing::Test {
 protected:
  DirectoryTimesTest() {
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    farm_.machines[0].disk->app_make_directory("d");
    farm_.observe(0, "d");
    farm_.upload(0, "d/f", "one");
    farm_.run();
    farm_.advance(1000);
  }
  std::int64_t mtime(std::size_t n) { return farm_.machines[n].disk->stat("d")->print.mtime_ns; }

  Farm farm_{2};
};

TEST_F(DirectoryTimesTest, AnApplyLeavesTheDirectorysTimeAsItWas) {
  const std::int64_t before = mtime(1);
  farm_.now_ms += 5000;
  farm_.machines[0].disk->app_write("d/f", "two");
  farm_.observe(0, "d/f");
  farm_.run();
  farm_.advance(1000);
  EXPECT_EQ(farm_.shown(1, "d/f"), "two");
  EXPECT_EQ(mtime(1), before);
}

TEST_F(DirectoryTimesTest, ALookSurvivesANewTimeOfItsDirectoryButNotANewMode) {
  Farm::Machine& other = farm_.machines[1];
  other.blind = true;  // no second look
  const auto upload_during = [&](const std::string& path, const auto& change) {
    other.disk->app_write(path, "large");
    const Observed look{1, other.folder->observe(path, {}, true), other.replica->looks_as_of()};
    change(*farm_.machines[0].disk);
    farm_.observe(0, "d");
    farm_.run();
    EXPECT_GT(other.replica->looks_as_of(), look.as_of) << "the change was not applied";
    farm_.feed(1, look);
    farm_.run();
    return farm_.shown(0, path);
  };
  EXPECT_EQ(upload_during("d/a", [](auto& disk) { disk.app_set_mtime("d", 1000); }), "large");
  EXPECT_EQ(upload_during("d/b", [](auto& disk) { disk.app_chmod("d", 0700); }), "(nothing)");
}

TEST_F(DirectoryTimesTest, ALaterTimeOfTheRootDoesNotOutvoteItsMode) {
  const std::string root(kRootPath);
  const auto see_root = [&](std::size_t n, std::uint32_t mode, std::int64_t mtime_ns) {
    const Content content{.kind = Kind::directory, .mode = mode, .mtime_ns = mtime_ns};
    farm_.advance(1000);
    farm_.feed(n, Observed{1, core::observation_of(root, {content, {}})});
  };
  farm_.cut(0, 1);
  see_root(1, 0777, 1), see_root(0, 0750, 2), see_root(1, 0777, 3);
  ASSERT_EQ(farm_.machines[1].index->get(1, root)->live->content.mtime_ns, 3);
  for (auto& machine : farm_.machines) machine.blind = true;
  farm_.link_all();
  for (auto& machine : farm_.machines)
    EXPECT_EQ(machine.index->get(1, root)->live->content.mode, 0750u);
}

// Thousands of directories may wait for their own change while their entries are applied: an
// unpacked archive.
TEST_F(DirectoryTimesTest, ADirectoryThatWaitsForItsOwnChangeKeepsTheNodeAsleep) {
  Farm::Machine& other = farm_.machines[1];
  farm_.upload(0, "d/f", "two");
  farm_.run();
  other.slow = true;
  farm_.machines[0].disk->app_chmod("d", 0711);
  farm_.observe(0, "d");
  farm_.run();
  ASSERT_EQ(other.done.size(), 1u) << "the directory is being changed";
  farm_.advance(1000);
  EXPECT_GE(other.replica->next_tick_ms(), farm_.now_ms + 10);
  other.slow = false;
  farm_.run();
  farm_.advance(1000), farm_.advance(1000);
  EXPECT_EQ(other.disk->stat("d")->mode, 0711u);
  EXPECT_EQ(mtime(1), mtime(0));
}

// Killed after the directory and a file in it were made, before the index knew of either.
TEST_F(DirectoryTimesTest, ADirectoryMadeBeforeAKillGetsItsTimeAfterIt) {
  Farm::Machine& other = farm_.machines[1];
  farm_.machines[0].disk->app_make_directory("new");
  farm_.machines[0].disk->app_set_mtime("new", 1'000'000'000'000'000'000);
  farm_.observe(0, "new");
  other.slow = true;
  farm_.run();
  farm_.upload(0, "new/f", "three");
  farm_.machines[0].disk->app_set_mtime("new", 1'000'000'000'000'000'000);
  farm_.run();
  ASSERT_EQ(farm_.shown(1, "new/f"), "three");
  farm_.restart(1);
  other.slow = false;
  for (const char* path : {"d", "d/f", "new", "new/f"}) farm_.observe(1, path);
  farm_.feed(1, ScanFinished{1});
  farm_.link(0, 1);
  farm_.run();
  for (int i = 0; i < 5; ++i) farm_.advance(1000);
  EXPECT_EQ(other.disk->stat("new")->print.mtime_ns, 1'000'000'000'000'000'000);
  EXPECT_EQ(farm_.machines[0].disk->stat("new")->print.mtime_ns, 1'000'000'000'000'000'000);
}

}  // namespace
}  // namespace syncline::directory_times_cases
