// The mtime of a directory is not synced. Its other attributes are.
#include <gtest/gtest.h>

#include "node/replica/base/path_timers.h"
#include "node/replica/observer/path_observation.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::directory_cases {
namespace {

using Farm = testing::ReplicaFarm;

TEST(PathTimersTest, ReturnsDuePathsAndKeepsThemUntilTheyAreErased) {
  core::PathTimers times;
  times.set("late", 30);
  times.set("early", 10);
  times.set("moved", 15);
  times.set("moved", 40);
  EXPECT_EQ(times.next_ms(), 10u);
  EXPECT_EQ(times.take_due(9), std::vector<std::string>{});
  EXPECT_EQ(times.take_due(30), (std::vector<std::string>{"early", "late"}));
  EXPECT_TRUE(times.contains("early"));
  EXPECT_FALSE(times.is_running("early"));
  EXPECT_EQ(times.next_ms(), 40u);
  times.set("early", 35);
  times.erase("late");
  times.erase("moved");
  EXPECT_EQ(times.take_due(100), (std::vector<std::string>{"early"}));
  times.erase("early");
  EXPECT_TRUE(times.empty());
}

class DirectoryTest : public ::testing::Test {
 protected:
  DirectoryTest() {
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    farm_.machines[0].disk->app_make_directory("d");
    farm_.observe(0, "d");
    farm_.upload(0, "d/f", "one");
    farm_.run();
    farm_.advance(1000);
  }
  std::int64_t mtime(std::size_t n) {
    return farm_.machines[n].disk->stat("d")->fingerprint.mtime_ns;
  }

  Farm farm_{2};
};

TEST_F(DirectoryTest, AChangedMtimeMakesNoVersion) {
  const Dot before = farm_.machines[1].index->get(1, "d")->live->dot;
  farm_.now_ms += 5000;
  farm_.upload(0, "d/g", "two");
  farm_.machines[0].disk->app_set_mtime("d", 1000);
  farm_.run();
  for (std::size_t n : {0u, 1u}) {
    farm_.observe(n, "d");
    farm_.advance(1000);
  }
  EXPECT_EQ(farm_.shown(1, "d/g"), "two");
  EXPECT_EQ(mtime(0), 1000);
  EXPECT_NE(mtime(1), 1000);
  for (auto& machine : farm_.machines) EXPECT_EQ(machine.index->get(1, "d")->live->dot, before);
}

TEST_F(DirectoryTest, AReadAndNewAttributesOfItsDirectoryDoNotWaitForEachOther) {
  Farm::Machine& other = farm_.machines[1];
  other.blind = true;  // no second read
  const auto upload_during = [&](const std::string& path, const auto& change) {
    other.disk->app_write(path, "large");
    const Observed read = farm_.begin_read(1, path);
    change(*farm_.machines[0].disk);
    farm_.observe(0, "d");
    farm_.run();
    EXPECT_EQ(other.index->counts(1).pending, 0u);
    farm_.feed(1, read);
    farm_.run();
    return farm_.shown(0, path);
  };
  EXPECT_EQ(upload_during("d/a", [](auto& disk) { disk.app_set_mtime("d", 1000); }), "large");
  EXPECT_EQ(upload_during("d/b", [](auto& disk) { disk.app_chmod("d", 0700); }), "large");
}

TEST_F(DirectoryTest, ANewFileWaitsForItsDirectorysChmodUnlessThatOnlyAddsAccess) {
  Farm::Machine& other = farm_.machines[1];
  const auto overtakes_chmod = [&](std::uint32_t mode) {
    const std::string path = "d/" + std::to_string(mode);
    other.never_syncs = true;
    farm_.machines[0].disk->app_chmod("d", mode);
    farm_.observe(0, "d");
    farm_.upload(0, path, path);
    farm_.run();
    EXPECT_NE(other.disk->stat("d")->mode, mode) << "the chmod itself always waits";
    const bool has_arrived = other.disk->stat(path).has_value();
    other.never_syncs = false;
    for (int ticks = 0; ticks < 10; ++ticks) farm_.advance(100);
    EXPECT_EQ(other.disk->stat("d")->mode, mode);
    EXPECT_EQ(farm_.shown(1, path), path);
    return has_arrived;
  };
  EXPECT_FALSE(overtakes_chmod(0700));
  EXPECT_TRUE(overtakes_chmod(0755));
  EXPECT_FALSE(overtakes_chmod(0770)) << "the group gains access, but others lose it";
  EXPECT_FALSE(overtakes_chmod(01777)) << "the sticky bit restricts who may delete the file";
}

TEST_F(DirectoryTest, ALaterReadOfTheRootDoesNotOutvoteItsMode) {
  const std::string root(kRootPath);
  const auto see_root = [&](std::size_t n, std::uint32_t mode, std::int64_t ctime_ns) {
    const Content content{.kind = Kind::directory, .mode = mode};
    farm_.advance(1000);
    farm_.tell(n, core::observation_of(root, {content, {.ctime_ns = ctime_ns}}));
  };
  farm_.cut(0, 1);
  see_root(1, 0777, 1);
  see_root(0, 0750, 2);
  see_root(1, 0777, 3);
  for (auto& machine : farm_.machines) machine.blind = true;
  farm_.link_all();
  for (auto& machine : farm_.machines)
    EXPECT_EQ(machine.index->get(1, root)->live->content.mode, 0750u);
}

// Thousands of directories may wait for their own change while their entries are applied: an
// unpacked archive.
TEST_F(DirectoryTest, ADirectoryWithARunningApplyCausesNoBusyLoop) {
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
  farm_.advance(1000);
  farm_.advance(1000);
  EXPECT_EQ(other.disk->stat("d")->mode, 0711u);
}

TEST_F(DirectoryTest, TheOwnerIsSyncedEvenIfAFileInsideIsSeenFirst) {
  for (std::size_t n : {0u, 1u}) {
    farm_.machines[n].disk->owned_by(33);
    farm_.machines[n].folder->configure({.owners = Owners::number});
    farm_.feed(n, DiskOpened{1, farm_.machines[n].folder->traits()});
  }
  farm_.machines[0].disk->app_make_directory("new");
  farm_.machines[0].disk->app_chown("new", 1000);
  farm_.upload(0, "new/f", "bytes");
  for (int i = 0; i < 3; ++i) farm_.advance(1000);
  EXPECT_EQ(farm_.machines[1].disk->app_stat("new").value().uid, 1000u);
}

}  // namespace
}  // namespace syncline::directory_cases
