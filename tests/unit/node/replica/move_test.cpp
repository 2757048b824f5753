// A file renamed on one node is renamed on the others: no bytes pass, and none are copied.
#include <gtest/gtest.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::move_cases {
namespace {

using Farm = testing::ReplicaFarm;

class MoveTest : public ::testing::Test {
 protected:
  MoveTest() {
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    farm_.upload(0, "old", std::string(300'000, 'x'));
    farm_.now_ms += 50;  // on the other disk its timestamps are to vouch for it
    farm_.run();
    farm_.advance(1000);
    inode_ = inode("old");
  }
  std::uint64_t inode(const std::string& path) {
    const auto stat = farm_.machines[1].disk->stat(path);
    return stat ? stat->fingerprint.inode : 0;
  }
  // As the watcher has it noticed on the first machine.
  void rename(const std::string& from, const std::string& to) {
    Farm::Machine& m = farm_.machines[0];
    const DiskState known = m.index->get(1, from)->disk->state;
    m.disk->app_rename(from, to);
    farm_.tell(0, m.folder->observe_moved(to, from, known));
  }

  Farm farm_{2};
  std::uint64_t inode_ = 0;
};

TEST_F(MoveTest, ThePeerMovesItsFileInsteadOfFetchingIt) {
  rename("old", "new");
  ASSERT_EQ(farm_.packets.size(), 1u) << "both paths in one message";
  EXPECT_LT(farm_.packets.front().message.size(), 1000u);
  farm_.run();
  EXPECT_EQ(inode("new"), inode_);
  EXPECT_EQ(inode("old"), 0u);
  farm_.advance(1000);
  EXPECT_EQ(farm_.machines[1].index->counts(1).pending, 0u);
  EXPECT_TRUE(farm_.machines[1].replica->idle());
}

TEST_F(MoveTest, RenamingAFileAndRenamingItBackKeepsTheOldName) {
  rename("old", "new");
  rename("new", "old");
  farm_.run();
  farm_.advance(10'000);
  EXPECT_EQ(inode("new"), 0u);
  EXPECT_EQ(farm_.shown(1, "old"), farm_.shown(0, "old"));
}

TEST_F(MoveTest, AFileOpenForWritingIsCopiedInsteadOfMoved) {
  const auto writer = farm_.machines[1].disk->app_open("old");
  rename("old", "new");
  farm_.run();
  EXPECT_EQ(farm_.shown(1, "new"), farm_.shown(0, "new")) << "a copy";
  EXPECT_EQ(inode("old"), inode_);
}

// The move waits for the read of the old name.
TEST_F(MoveTest, AStaleReadDoesNotReviveTheOldName) {
  const Observed before = farm_.begin_read(1, "old");
  rename("old", "new");
  farm_.run();
  EXPECT_EQ(inode("old"), inode_);
  farm_.feed(1, before);
  farm_.run();
  farm_.advance(1000);
  EXPECT_EQ(farm_.shown(0, "old"), "(nothing)");
  EXPECT_EQ(farm_.shown(1, "old"), "(nothing)");
}

// So does the apply of another server's version.
TEST_F(MoveTest, AStaleReadDoesNotUndoANewerVersion) {
  farm_.upload(1, "p", "older");
  farm_.run();
  const Observed before = farm_.begin_read(1, "p");
  farm_.upload(0, "p", "newer");
  farm_.run();
  farm_.feed(1, before);
  farm_.run();
  farm_.advance(1000);
  EXPECT_EQ(farm_.shown(0, "p"), "newer");
  EXPECT_EQ(farm_.shown(1, "p"), "newer");
}

TEST_F(MoveTest, ConsecutiveStepsShareOneMessage) {
  Farm::Machine& m = farm_.machines[0];
  m.disk->app_write("a", "a");
  m.disk->app_write("b", "b");
  const Observed a = farm_.begin_read(0, "a"), b = farm_.begin_read(0, "b");
  EXPECT_TRUE(m.replica->step(a, farm_.now(), true).empty());
  farm_.feed(0, b);
  EXPECT_EQ(farm_.packets.size(), 1u);
  farm_.run();
  EXPECT_EQ(farm_.shown(1, "a") + farm_.shown(1, "b"), "ab");
}

TEST_F(MoveTest, AFullDiskHasSpaceForARename) {
  farm_.machines[1].disk->space_left(10'000);
  farm_.upload(0, "large", std::string(400'000, 'y'));
  farm_.run();
  farm_.advance(1000);
  rename("old", "new");
  farm_.run();
  EXPECT_EQ(inode("new"), inode_);
}

TEST_F(MoveTest, ACopyThatDoesNotFitIsNotFetchedInstead) {
  farm_.held = [](const Farm::Packet& packet) { return packet.is<Piece>(); };
  farm_.machines[1].disk->space_left(10'000);
  farm_.upload(0, "copy", std::string(300'000, 'x'));
  farm_.run();
  EXPECT_TRUE(farm_.packets.empty());
  EXPECT_EQ(farm_.machines[1].replica->problems().size(), 1u);
}

// The backlog goes by name, so it meets the deletion first.
TEST_F(MoveTest, ARenameDuringAPauseIsFollowed) {
  farm_.feed(1, FolderStopped{1, "paused"});
  rename("old", "young");
  farm_.run();
  farm_.feed(1, FolderStopped{1, ""});
  farm_.feed(1, ScanFinished{1});
  for (int i = 0; i < 5; ++i) farm_.advance(200);
  EXPECT_EQ(inode("young"), inode_);
}

TEST_F(MoveTest, ARenameThatAwaitedItsReadsWhenThePauseBeganIsFollowed) {
  farm_.restart(1);
  farm_.machines[1].blind = true;
  farm_.link_all();
  rename("old", "young");
  farm_.run();
  farm_.feed(1, FolderStopped{1, "paused"});
  while (!farm_.machines[1].reads.empty()) farm_.read_once(1);  // too late to count
  farm_.feed(1, FolderStopped{1, ""});
  farm_.feed(1, ScanFinished{1});
  farm_.machines[1].blind = false;
  for (int i = 0; i < 5; ++i) farm_.advance(200);
  EXPECT_EQ(inode("young"), inode_);
}

TEST_F(MoveTest, TheOldNameIsRemovedEvenIfTheNewNameIsBusy) {
  const auto writer = farm_.machines[1].disk->app_open("new");
  rename("old", "new");
  farm_.run();
  for (int i = 0; i < 60; ++i) farm_.advance(1000);
  EXPECT_EQ(inode("old"), 0u);
}

}  // namespace
}  // namespace syncline::move_cases
