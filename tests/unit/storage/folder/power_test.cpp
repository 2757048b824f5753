// What a folder leaves on the disk for the run after a kill or a loss of power.
#include <random>

#include "tests/unit/storage/folder/folder_support.h"

namespace syncline::testing::power_cases {
namespace {

const auto kNothing = [](const Hash128&) { return false; };

// An application's rename races with an apply. The node dies before it reports the displaced file.
TEST(FolderKilledTest, ADisplacedVersionIsKnownByItsPathAfterwards) {
  Bench b(Disk::memory);
  auto& fs = dynamic_cast<MemoryFileSystem&>(b.world->fs());
  b.world->write("a", "old");
  const DiskState a = b.known("a");
  b.world->let_timestamps_age();
  fs.before_each([&](const MemoryFileSystem::Access& access) {
    if (access.operation == "exchange") fs.app_replace("a", "the application's");
  });
  const ApplyResult result = b.put("a", "new", a);
  fs.before_each({});
  ASSERT_TRUE(result.displaced);
  b.reopen();
  b.folder->clean_staging(kNothing);
  const auto late = b.folder->settle_retired(true);
  ASSERT_EQ(late.size(), 1u);
  EXPECT_EQ(late[0].path, "a");
  EXPECT_EQ(late[0].replaced, b.key.hash("old"));
  EXPECT_EQ(late[0].by, b.key.hash("new"));
  EXPECT_EQ(late[0].disk.content.hash, result.displaced->content.hash);
  EXPECT_EQ(b.version(late[0].disk.content.hash), "the application's");
  for (int s = 0; s < 10; ++s) b.world->let_timestamps_age();
  b.folder->settle_retired();
  EXPECT_EQ(b.folder->retired_count(), 0u) << "the note goes once it must have been heard";
  b.reopen();
  b.folder->clean_staging(kNothing);
  EXPECT_TRUE(b.folder->settle_retired(true).empty());
}

TEST(FolderVersionsTest, AnUnsyncedLoserDoesNotEndangerASyncedOneWithEqualBytes) {
  for (unsigned seed = 0; seed < 256; ++seed) {
    Bench b(Disk::memory);
    auto& disk = dynamic_cast<MemoryFileSystem&>(b.world->fs());
    const auto lose = [&](const std::string& path) {
      b.world->write(path, "lost");
      ASSERT_EQ(b.put(path, "won", b.known(path), true).outcome, ApplyResult::Outcome::applied);
    };
    lose("a");
    ASSERT_TRUE(disk.sync_all());
    lose("b");
    std::mt19937_64 random(seed);
    disk.crash([&] { return random(); });
    ASSERT_EQ(b.version(b.key.hash("lost")), "lost") << "seed " << seed;
  }
}

// After how many losses of power a file is there without its bytes.
int torn_files(bool strict, bool replaces = false) {
  int torn = 0;
  for (unsigned seed = 0; seed < 64; ++seed) {
    Bench b(Disk::memory);
    auto& disk = dynamic_cast<MemoryFileSystem&>(b.world->fs());
    const DiskState old = replaces ? b.put("a", "old").disk : DiskState{};
    EXPECT_TRUE(disk.sync_all());
    b.folder->configure(kOnlyModesAndTimes, strict);
    EXPECT_EQ(b.put("a", "bytes", old).outcome, ApplyResult::Outcome::applied);
    std::mt19937_64 random(seed);
    disk.crash([&] { return random(); });
    const auto shown = disk.app_read("a");
    torn += shown && *shown != "bytes" && *shown != "old";
  }
  return torn;
}

TEST(FolderStrictTest, NoFileIsThereWithoutItsBytes) {
  EXPECT_EQ(torn_files(true), 0);
  EXPECT_GT(torn_files(false), 0) << "else this shows nothing";
}

TEST(FolderStrictTest, NoFileReplacesAnotherWithoutItsBytes) {
  EXPECT_EQ(torn_files(false, true), 0);
}

// It would belong to the node's user, and so pass for the marker of a backup.
TEST(FolderMarkerTest, ACopyOfTheMarkerIsNotApplied) {
  Bench b(Disk::memory);
  auto& disk = dynamic_cast<MemoryFileSystem&>(b.world->fs());
  const std::string marker = disk.app_read(".syncline/folder").value();
  EXPECT_EQ(b.put("folder", marker).outcome, ApplyResult::Outcome::unsupported);
  disk.app_write(".syncline/folder", std::string(marker).insert(marker.rfind(' ') + 1, "0"));
  EXPECT_FALSE(b.folder->check_marker()) << "another spelling would get past that rule";
}

}  // namespace
}  // namespace syncline::testing::power_cases
