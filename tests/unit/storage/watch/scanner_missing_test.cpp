// The scanner must tell deleted paths from paths that it cannot see.
#include <gmock/gmock.h>

#include "protocol/content_hash.h"
#include "protocol/limits.h"
#include "tests/unit/storage/watch/scanner_support.h"

namespace syncline::scans::scanner_missing_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::UnorderedElementsAre;

// Four fifths of the files that the index knows. Returns which.
std::vector<std::string> lose_most(World& world) {
  for (int i = 0; i < 250; ++i) world.write("f" + std::to_string(i));
  world.learn_all();
  std::vector<std::string> gone;
  for (int i = 0; i < 200; ++i) world.fs.app_remove(gone.emplace_back("f" + std::to_string(i)));
  return gone;
}

// It was ignored until now: nobody has deleted it.
TEST(Scanner, FormerlyIgnoredPathsAreNoMassDelete) {
  World world;
  for (const std::string& path : lose_most(world)) {
    PathEntry entry = *world.index->get(kFolder, path);
    entry.held = Held::ignored;
    world.index->put(kFolder, path, entry);
  }
  ASSERT_TRUE(world.index->commit());
  EXPECT_THAT(world.scan().absent, SizeIs(200));
}

TEST(Scanner, TombstonesAndPendingPathsAreNotMissing) {
  World world;
  world.write("here");
  world.learn_all();
  world.put("never", std::nullopt);
  world.put("deleted", OnDisk{});
  OnDisk root;
  root.state.content.kind = Kind::directory;
  world.put(std::string(kRootPath), root);
  EXPECT_THAT(world.scan().reads, IsEmpty());
}

TEST(Scanner, UnreadablePathsAreNotReportedAsAbsent) {
  World world;
  for (const char* file : {"locked/deep/1", "locked/2", "locked.txt", "broken/3", "gone"})
    world.write(file);
  world.learn_all();
  for (const char* path : {"locked/deep/1", "locked/deep", "locked/2", "locked.txt", "gone"})
    world.fs.app_remove(path);
  world.fs.locked.insert("locked");
  world.fs.io_error_on("broken");
  const Found found = world.scan();
  EXPECT_EQ(found.state, State::done);
  EXPECT_THAT(found.absent, ElementsAre("locked.txt", "gone"));
  ASSERT_EQ(found.problems.size(), 2u);
  EXPECT_EQ(found.problems[0].path, "broken");
  EXPECT_FALSE(found.problems[0].is_unlistable);
  EXPECT_EQ(found.problems[1].path, "locked");
  EXPECT_TRUE(found.problems[1].is_unlistable);
  EXPECT_NE(found.problems[1].reason.find("Permission denied"), std::string::npos);

  world.fs.locked = {""};
  EXPECT_EQ(world.scan().state, State::refused) << "not even the root";
}

TEST(Scanner, AnEmptiedRootIsAcceptedOnlyWithItsMarker) {
  World world;
  world.write("d/file");
  world.learn_all();
  world.fs.app_remove("d/file");
  world.fs.app_remove("d");
  EXPECT_THAT(world.scan().absent, ElementsAre("d/file", "d"));

  ScanOptions options = world.options();
  options.check_empty_root = []() -> Status { return fail(Error::Code::refused, "no marker"); };
  const Found refused = world.scan(options);
  EXPECT_EQ(refused.state, State::refused);
  EXPECT_THAT(refused.reads, IsEmpty());
  world.write("new");
  EXPECT_EQ(world.scan(options).state, State::done) << "the root is not empty";
}

TEST(Scanner, ReportedDeletionsDoNotCountAsMissing) {
  World world;
  for (int i = 0; i < 250; ++i) world.write("cache/" + std::to_string(i));
  world.write("photo");
  world.learn_all();
  const auto removals = std::make_shared<Removals>();
  ScanOptions options = world.options();
  options.removals = removals;
  for (int i = 0; i < 250; ++i) world.fs.app_remove("cache/" + std::to_string(i));
  EXPECT_EQ(world.scan(options).state, State::missing);
  for (int i = 0; i < 200; ++i) {
    removals->on_event(
        {WatchEvent::Kind::vanished, "cache/" + std::to_string(i), {}, false, false, {}}, 1);
  }
  EXPECT_THAT(world.scan(options).absent, SizeIs(250));
}

TEST(Scanner, AMassDeleteIsRefused) {
  World world;
  for (int i = 0; i < 250; ++i) world.write("f" + std::to_string(i));
  world.learn_all();
  for (int i = 0; i < 125; ++i) world.fs.app_remove("f" + std::to_string(i));
  EXPECT_THAT(world.scan().absent, SizeIs(125)) << "half is not more than half";
  world.fs.app_remove("f200");
  world.write("new");
  const Found refused = world.scan();
  EXPECT_EQ(refused.state, State::missing);
  EXPECT_THAT(refused.absent, IsEmpty());
  EXPECT_NE(refused.reason.find("126 of 250"), std::string::npos) << refused.reason;

  ScanOptions options = world.options();
  options.missing_percent = 51;
  EXPECT_THAT(world.scan(options).absent, SizeIs(126));
  options.missing_percent = 100;
  EXPECT_THAT(world.scan(options).absent, SizeIs(126));
  options = world.options();
  options.accept_deletions = true;
  EXPECT_THAT(world.scan(options).absent, SizeIs(126));
  world.marker_ok = false;
  EXPECT_EQ(world.scan().state, State::refused) << "the marker comes first";
}

TEST(Scanner, DirectoriesAreNoMassDelete) {
  World world;
  world.write("file");
  for (int i = 0; i < 250; ++i) world.make("d" + std::to_string(i));
  world.learn_all();
  for (int i = 0; i < 250; ++i) ASSERT_TRUE(world.fs.remove_directory("d" + std::to_string(i)));
  EXPECT_THAT(world.scan().absent, SizeIs(250));
}

TEST(MissingContents, EstimatesFromASampleOfMany) {
  const HashKey key{Key32{}};
  MissingContents missing;
  for (int i = 0; i < 40'000; ++i) missing.add({{.hash = key.hash(std::to_string(i))}, {}});
  EXPECT_EQ(missing.gone(), 40'000u);
  for (int i = 0; i < 30'000; ++i) missing.found(key.hash(std::to_string(i)));
  EXPECT_NEAR(static_cast<double>(missing.gone()), 10'000, 500);
}

// A node that was killed while it took them away, or moved them, finds that done.
TEST(Scanner, PathsWithAPendingDeletionMayBeMissing) {
  World world;
  for (const std::string& path : lose_most(world)) {
    world.doom(path);
  }
  EXPECT_THAT(world.scan().absent, SizeIs(200));
}

// More is missing than is held back: it is counted to the end before any of it is said.
TEST(Scanner, AMassDeleteLargerThanTheBufferOfAbsencesIsRefused) {
  World world;
  for (std::size_t i = 0; i < limits::scan_held_absences + 10; ++i)
    world.write("a" + std::to_string(i));
  for (std::size_t i = 0; i < limits::scan_held_absences + 20; ++i)
    world.write("b" + std::to_string(i));
  world.learn_all();
  for (std::size_t i = 0; i < limits::scan_held_absences + 10; ++i)
    world.fs.app_remove("a" + std::to_string(i));
  world.write("new");
  const Found found = world.scan();
  EXPECT_EQ(found.state, State::done);
  EXPECT_THAT(found.absent, SizeIs(limits::scan_held_absences + 10));
  EXPECT_THAT(found.reads, SizeIs(limits::scan_held_absences + 11))
      << "once, however often the walk began";
  for (std::size_t i = 0; i < 20; ++i) world.fs.app_remove("b" + std::to_string(i));
  const Found refused = world.scan();
  EXPECT_EQ(refused.state, State::missing);
  EXPECT_THAT(refused.absent, IsEmpty());
}

TEST(Scanner, AnEmptyRootIsAcceptedIfNoFileWasOnTheDisk) {
  World world;
  world.put("still/to/come", std::nullopt);
  EXPECT_EQ(world.scan().state, State::done);
}

TEST(Scanner, NoAbsenceIsReportedWithoutTheMarker) {
  World world;
  for (const char* file : {"stays", "gone"}) world.write(file);
  world.learn_all();
  world.fs.app_remove("gone");
  world.write("new");
  world.marker_ok = false;
  const Found found = world.scan();
  EXPECT_EQ(found.state, State::refused);
  EXPECT_EQ(found.reason, "no marker");
  EXPECT_THAT(found.changed, ElementsAre("new"));
  EXPECT_THAT(found.absent, IsEmpty());
}

}  // namespace
}  // namespace syncline::scans::scanner_missing_cases
