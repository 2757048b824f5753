// A file that is renamed elsewhere is moved here, unless somebody still needs it where it is.
#include "tests/unit/storage/folder/folder_support.h"

namespace syncline::testing::take_cases {
namespace {

using Outcome = ApplyResult::Outcome;

class FolderTakeTest : public ::testing::TestWithParam<Disk>, public Bench {
 protected:
  FolderTakeTest() : Bench(GetParam()) {
    world->write("old", "bytes");
    was_ = known("old");
  }
  void TearDown() override {
    EXPECT_TRUE(folder->settle_retired(true).empty());
    EXPECT_TRUE(staging().empty()) << staging().front();
  }
  ApplyResult take(const std::string& path, const std::string& from = "old") {
    ApplyRequest request;
    request.path = path;
    request.content = was_.content;
    request.source = MovedFile{{from, was_}};
    return folder->apply(request);
  }
  void expect_left_alone(const ApplyResult& result, const std::string& bytes = "bytes") {
    EXPECT_EQ(result.outcome, Outcome::no_content);
    EXPECT_EQ(world->read("old"), bytes);
    EXPECT_FALSE(world->read("new"));
  }

  DiskState was_;
};

INSTANTIATE_TEST_SUITE_P(Disks, FolderTakeTest,
                         ::testing::Values(Disk::real, Disk::memory, Disk::memory_without_exchange),
                         disk_name);

TEST_P(FolderTakeTest, TheFileMovesAndKeepsItsInode) {
  const ApplyResult result = take("made/new");
  ASSERT_EQ(result.outcome, Outcome::applied) << result.problem;
  ASSERT_EQ(result.made_parents.size(), 1u);
  EXPECT_EQ(result.made_parents[0].path, "made");
  EXPECT_EQ(world->read("made/new"), "bytes");
  EXPECT_FALSE(world->read("old"));
  EXPECT_EQ(result.disk.fingerprint.inode, was_.fingerprint.inode);
  EXPECT_EQ(folder->observe("made/new", result.disk).state, Observation::State::unchanged);
}

TEST_P(FolderTakeTest, AFileOpenForWritingIsNotMoved) {
  const auto writer = world->open_writer("old");
  expect_left_alone(take("new"), "");  // it has been emptied
}

TEST_P(FolderTakeTest, AChangedFileIsNotMoved) {
  world->write("old", "other bytes");
  expect_left_alone(take("new"), "other bytes");
}

TEST_P(FolderTakeTest, AHardLinkedFileIsNotMoved) {
  world->link("old", "second");
  expect_left_alone(take("new"));
}

TEST_P(FolderTakeTest, TheFileMovesBackIfTheTargetExists) {
  world->write("new", "an application's");
  EXPECT_EQ(take("new").outcome, Outcome::changed);
  EXPECT_EQ(world->read("old"), "bytes");
  EXPECT_EQ(world->read("new"), "an application's");
}

// A directory with a file and another directory in it.
class FolderTakeDirectoryTest : public ::testing::TestWithParam<Disk>, public Bench {
 protected:
  FolderTakeDirectoryTest() : Bench(GetParam()) {
    world->make_directory("old");
    world->make_directory("old/below");
    world->write("old/below/file", "bytes");
    inside_ = {{"old/below", known("old/below")}, {"old/below/file", known("old/below/file")}};
  }
  ApplyResult take(const std::string& path = "new") {
    ApplyRequest request;
    request.path = path;
    request.content = known("old").content;
    request.source = MovedDirectory{{"old", known("old")},
                                    std::make_shared<const std::vector<KnownFile>>(inside_)};
    return folder->apply(request);
  }
  void expect_left_alone(const ApplyResult& result) {
    EXPECT_EQ(result.outcome, Outcome::no_content);
    EXPECT_TRUE(world->read("old/below/file"));
  }
  std::vector<KnownFile> inside_;
};

INSTANTIATE_TEST_SUITE_P(Disks, FolderTakeDirectoryTest,
                         ::testing::Values(Disk::real, Disk::memory), disk_name);

TEST_P(FolderTakeDirectoryTest, MovesWithAllItsContents) {
  const ApplyResult result = take();
  ASSERT_EQ(result.outcome, Outcome::applied) << result.problem;
  EXPECT_EQ(world->paths(), (std::vector<std::string>{"new", "new/below", "new/below/file"}));
  EXPECT_TRUE(folder->are_unchanged({{"new", result.disk}}).front());
  EXPECT_TRUE(folder->are_unchanged({{"new/below/file", inside_.back().disk}}).front())
      << "no timestamp of its files has changed";
}

TEST_P(FolderTakeDirectoryTest, IsNotMovedIfItHasAnUnexpectedFile) {
  world->write("old/below/new", "an application's");
  expect_left_alone(take());
}

TEST_P(FolderTakeDirectoryTest, IsNotMovedIfAFileHasChanged) {
  world->let_timestamps_age();
  world->write("old/below/file", "other bytes");
  expect_left_alone(take());
}

TEST_P(FolderTakeDirectoryTest, IsNotMovedIfAFileIsMissing) {
  inside_.push_back({"old/more", inside_.back().disk});
  expect_left_alone(take());
}

TEST_P(FolderTakeDirectoryTest, IsNotMovedIfTheTargetExists) {
  world->make_directory("new");
  EXPECT_EQ(take().outcome, Outcome::changed);
  EXPECT_TRUE(world->read("old/below/file"));
}

TEST_P(FolderTakeDirectoryTest, IsNotMovedIfTheTargetsParentIsMissing) {
  expect_left_alone(take("none/new"));
}

class FolderTakeBlindTest : public FolderTakeTest {};
INSTANTIATE_TEST_SUITE_P(Disks, FolderTakeBlindTest, ::testing::Values(Disk::memory_without_leases),
                         disk_name);

TEST_P(FolderTakeBlindTest, WithoutLeasesAFileIsNotMoved) { expect_left_alone(take("new")); }

TEST_P(FolderTakeTest, ARenamedFileIsNotRead) {
  ASSERT_TRUE(world->fs().rename_new("old", "new"));
  const Observation racy =
      folder->observe_moved("new", "old", was_);  // the rename has changed its ctime
  EXPECT_EQ(racy.state, Observation::State::present);
  EXPECT_TRUE(racy.content);
  EXPECT_EQ(racy.vacated, "old");
  const DiskState now = known("new");
  const Observation moved = folder->observe_moved("new", "gone", now);
  EXPECT_EQ(moved.state, Observation::State::present);
  EXPECT_FALSE(moved.content) << "its timestamps say what it is";
  EXPECT_EQ(moved.disk, now);
  world->write("gone", "somebody else's");
  EXPECT_EQ(folder->observe_moved("new", "gone", now).vacated, "");
}

}  // namespace
}  // namespace syncline::testing::take_cases
