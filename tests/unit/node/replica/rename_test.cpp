// A renamed directory is renamed as a whole on other nodes, if all its entries have moved.
#include <gtest/gtest.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::rename_cases {
namespace {

using Farm = testing::ReplicaFarm;
const std::vector<std::string> kInside = {"/a", "/below", "/below/b", "/c"};

class RenameTest : public ::testing::Test {
 protected:
  explicit RenameTest(FolderMode mode = FolderMode::send_receive) : farm_(2, false, {{1, mode}}) {
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    for (const char* directory : {"old", "old/below"}) {
      farm_.machines[0].disk->app_make_directory(directory);
      farm_.observe(0, directory);
    }
    for (const char* file : {"old/a", "old/below/b", "old/c"}) farm_.upload(0, file, file);
    farm_.now_ms += 50;  // on the other disk their timestamps are to vouch for them
    farm_.run();
    farm_.advance(1000);
    farm_.machines[1].kv->make_durable();
    farm_.feed(1, Durable{farm_.machines[1].kv->durable()});
    inode_ = inode("old");
  }
  std::uint64_t inode(const std::string& path) {
    const auto stat = farm_.machines[1].disk->stat(path);
    return stat ? stat->fingerprint.inode : 0;
  }
  // As the watcher has it noticed on the first machine: the new names come first.
  void notice(const std::string& name) { notice("old" + name, "new" + name); }
  void notice(const std::string& from, const std::string& to) {
    Farm::Machine& m = farm_.machines[0];
    const DiskState known = m.index->get(1, from)->disk->state;
    farm_.tell(0, m.folder->observe_moved(to, from, known));
  }
  void rename() {
    farm_.machines[0].disk->app_rename("old", "new");
    notice("");
    for (const std::string& name : kInside) notice(name);
  }
  void notice_end() {
    for (const char* path : {"old/below", "old"}) farm_.observe(0, path);
  }
  void settle() {
    farm_.run();
    for (int i = 0; i < 20; ++i) farm_.advance(200);
  }
  void expect_equal() {
    for (const std::string& name : kInside) {
      EXPECT_EQ(farm_.shown(1, "new" + name), farm_.shown(0, "new" + name)) << name;
      EXPECT_EQ(inode("old" + name), 0u) << name;
    }
    EXPECT_EQ(farm_.machines[1].index->counts(1).pending, 0u);
    EXPECT_TRUE(farm_.machines[1].replica->idle());
  }

  Farm farm_;
  std::uint64_t inode_ = 0;
};

TEST_F(RenameTest, TheOtherNodeRenamesItsDirectory) {
  const std::uint64_t file = inode("old/below/b");
  rename();
  farm_.run();
  EXPECT_EQ(inode("old"), inode_) << "nothing moves before all is known";
  EXPECT_TRUE(inode("old/a"));
  EXPECT_FALSE(farm_.machines[1].replica->idle());
  notice_end();
  settle();
  EXPECT_EQ(inode("new"), inode_);
  EXPECT_EQ(inode("new/below/b"), file);
  expect_equal();
}

TEST_F(RenameTest, TheRenameWaitsForALateRecordOfAFileInside) {
  farm_.machines[0].disk->app_rename("old", "new");
  for (const char* name : {"", "/a", "/below", "/c"}) notice(name);
  Farm::Machine& m = farm_.machines[0];
  const Observation late = m.folder->observe_moved("new/below/b", "old/below/b",
                                                   m.index->get(1, "old/below/b")->disk->state);
  notice_end();
  farm_.run();
  farm_.advance(10);
  EXPECT_EQ(inode("old"), inode_);
  farm_.tell(0, late);
  settle();
  EXPECT_EQ(inode("new"), inode_);
  expect_equal();
}

TEST_F(RenameTest, TheDirectoryMovesOnlyOnceItsIntentIsDurable) {
  farm_.machines[1].never_syncs = true;
  rename();
  notice_end();
  farm_.run();
  farm_.advance(10);
  EXPECT_EQ(inode("old"), inode_);
  farm_.machines[1].never_syncs = false;
  settle();
  EXPECT_EQ(inode("new"), inode_);
  expect_equal();
}

// As by `mv old new; mkdir old`.
TEST_F(RenameTest, OnlyTheFilesMoveIfTheOldDirectoryIsRecreated) {
  rename();
  farm_.machines[0].disk->app_make_directory("old", 0700);
  farm_.observe(0, "old/below");
  farm_.observe(0, "old");
  settle();
  EXPECT_EQ(inode("old"), inode_);
  expect_equal();
}

TEST_F(RenameTest, AWriterThatFallsSilentHoldsNothingUp) {
  rename();
  farm_.observe(0, "old/below");
  farm_.run();
  farm_.cut(0, 1);
  settle();
  expect_equal();
  EXPECT_TRUE(inode("old")) << "nobody has said that it is gone";
}

// Five records make this directory count as one of 50,000 paths.
class LargeRenameTest : public RenameTest {
 protected:
  LargeRenameTest() {
    farm_.configure = [](std::size_t, ReplicaOptions& options) {
      options.rename_records_per_timeout = 1;
    };
    farm_.restart(1);
    farm_.feed(1, ScanFinished{1});
    farm_.link(0, 1);
    settle();
    rename();
    farm_.run();
  }
  void pass_a_second() {
    for (int i = 0; i < 10; ++i) farm_.advance(100);
  }
};

TEST_F(LargeRenameTest, GetsMoreTime) {
  pass_a_second();
  notice_end();
  settle();
  EXPECT_EQ(inode("new"), inode_);
  expect_equal();
}

TEST_F(LargeRenameTest, HoldsNoUploadUpForLonger) {
  farm_.upload(0, "new/more", "more");
  farm_.run();
  pass_a_second();
  EXPECT_EQ(farm_.shown(1, "new/more"), "more");
}

TEST_F(LargeRenameTest, HoldsNoRequestUpForLonger) {
  farm_.find(1, "new/a");
  pass_a_second();
  EXPECT_EQ(farm_.shown(1, "new/a"), "old/a");
}

// Its bytes came with its record, and are nowhere else.
TEST_F(RenameTest, AFileThatArrivesDuringTheRenameIsKept) {
  rename();
  farm_.upload(0, "new/more", "more");
  farm_.run();
  EXPECT_EQ(farm_.shown(1, "new/more"), "(nothing)");
  farm_.cut(0, 1);
  settle();
  EXPECT_EQ(farm_.shown(1, "new/more"), "more");
}

TEST_F(RenameTest, AStaleReadDoesNotReviveTheOldName) {
  const Observed before = farm_.begin_read(1, "old");
  rename();
  notice_end();
  settle();
  farm_.feed(1, before);
  settle();
  EXPECT_FALSE(farm_.machines[0].disk->stat("old"));
  expect_equal();
}

TEST_F(RenameTest, ALocalUploadIntoTheOldDirectoryStays) {
  rename();
  farm_.upload(1, "old/mine", "mine");
  notice_end();
  settle();
  expect_equal();
  EXPECT_EQ(farm_.shown(1, "old/mine"), "mine");
}

TEST_F(RenameTest, ARenameThatFinishedBeforeAKillIsRecognized) {
  farm_.machines[1].slow = true;
  rename();
  notice_end();
  farm_.run();
  farm_.advance(10);
  ASSERT_EQ(inode("new"), inode_) << "on the disk, and not told";
  farm_.restart(1);
  farm_.machines[1].slow = false;
  farm_.machines[1].disk->app_write("new/a", "written since");
  for (const std::string& name : kInside) {
    farm_.observe(1, "new" + name);
    farm_.observe(1, "old" + name);
  }
  farm_.observe(1, "new");
  farm_.observe(1, "old");
  farm_.feed(1, ScanFinished{1});
  farm_.link_all();
  settle();
  expect_equal();
  EXPECT_EQ(inode("new"), inode_);
  EXPECT_EQ(farm_.shown(0, "new/a"), "written since");
  EXPECT_EQ(farm_.machines[0].index->counts(1).open_conflicts, 0u);
}

TEST_F(RenameTest, AfterAKillTheOldNamesMayBeReadFirst) {
  farm_.machines[1].slow = true;
  rename();
  notice_end();
  farm_.run();
  farm_.advance(10);
  ASSERT_EQ(inode("new"), inode_);
  farm_.restart(1);
  farm_.machines[1].slow = false;
  farm_.machines[1].disk->app_write("new/a", "written since");
  farm_.upload(1, "x", "elsewhere");
  for (const char* directory : {"old", "new"}) {
    for (const std::string& name : kInside) farm_.observe(1, directory + name);
    farm_.observe(1, directory);
  }
  farm_.feed(1, ScanFinished{1});
  farm_.link_all();
  settle();
  EXPECT_EQ(farm_.shown(0, "new/a"), "written since");
  EXPECT_EQ(farm_.shown(0, "x"), "elsewhere");
  EXPECT_EQ(farm_.machines[0].index->counts(1).open_conflicts, 0u);
}

TEST_F(RenameTest, AMoveThatTakesLongIsNotGivenUp) {
  farm_.machines[1].slow = true;
  rename();
  notice_end();
  farm_.run();
  farm_.advance(10);
  ASSERT_EQ(inode("new"), inode_);
  const std::size_t jobs = farm_.machines[1].done.size();
  farm_.advance(60'000);
  ASSERT_EQ(farm_.machines[1].done.size(), jobs) << "its files are being applied one by one";
  farm_.machines[1].slow = false;
  settle();
  expect_equal();
}

TEST_F(RenameTest, AFileThatWasEditedAfterTheRenameShowsNoOldBytes) {
  farm_.held = [](const Farm::Packet& packet) { return packet.is<Piece>(); };
  rename();
  farm_.upload(0, "new/a", std::string(300'000, 'x'));
  notice_end();
  settle();
  EXPECT_EQ(farm_.shown(1, "new/a"), "(nothing)");
}

TEST_F(RenameTest, AnApplyInsideTheDirectoryEndsFirst) {
  farm_.machines[1].slow = true;
  farm_.upload(0, "old/late", "late");
  farm_.now_ms += 50;
  farm_.run();
  rename();
  notice("/late");
  notice_end();
  farm_.run();
  farm_.advance(10);
  EXPECT_EQ(inode("old"), inode_);
  farm_.machines[1].slow = false;
  farm_.run();
  for (int i = 0; i < 5; ++i) farm_.advance(10);
  EXPECT_EQ(inode("new"), inode_);
  EXPECT_EQ(farm_.shown(1, "new/late"), "late");
}

TEST_F(RenameTest, AnIgnoredFileDoesNotMoveWithItsDirectory) {
  farm_.feed(1, IgnoreChanged{1, std::make_shared<IgnoreRules>(IgnoreRules::parse("/old/a\n"))});
  farm_.feed(1, ScanFinished{1});
  settle();
  rename();
  notice_end();
  settle();
  EXPECT_EQ(farm_.shown(1, "old/a"), "old/a");
}

// The reads of the second rename overtake those of the first.
TEST_F(RenameTest, ADirectoryThatHasLeftARenamedOneNeedsNoTransfer) {
  farm_.machines[0].disk->app_rename("old/below", "apart");
  farm_.machines[0].disk->app_rename("old", "new");
  for (const char* name : {"", "/a", "/c"}) notice(name);
  notice("old/below", "apart");
  notice("old/below/b", "apart/b");
  notice_end();
  farm_.run();
  farm_.cut(0, 1);
  settle();
  EXPECT_EQ(farm_.shown(1, "apart/b"), "old/below/b");
  EXPECT_EQ(farm_.shown(1, "new/a"), "old/a");
}

class ReceiverRenameTest : public RenameTest {
 protected:
  ReceiverRenameTest() : RenameTest(FolderMode::receive_only) {}
};

TEST_F(ReceiverRenameTest, ALocalWriteDoesNotMoveToTheNewName) {
  const auto writer = farm_.machines[1].disk->app_open("old/a", false);
  rename();
  notice_end();
  settle();
  writer->append(", edited");
  writer->close();
  EXPECT_EQ(farm_.shown(1, "new/a"), "old/a");
  EXPECT_EQ(farm_.shown(1, "old/a"), "old/a, edited");
}

}  // namespace
}  // namespace syncline::rename_cases
