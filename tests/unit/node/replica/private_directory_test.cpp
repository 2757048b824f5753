// Uploads, splits and joins do not open a private directory. KNOWN.md has the exceptions.
#include "node/replica/base/tasks.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::private_directory_cases {
namespace {

class PrivateDirectoryTest : public ::testing::Test {
 protected:
  // Nodes 0 and 1 have closed/f and open/f. Node 2 is not linked.
  PrivateDirectoryTest() {
    for (std::size_t n = 0; n < 3; ++n) farm_.feed(n, ScanFinished{1});
    farm_.link(0, 1);
    disk(0).app_make_directory("closed", 0700);
    farm_.observe(0, "closed");
    disk(0).app_make_directory("open", 0755);
    farm_.observe(0, "open");
    upload(0, "closed/f");
    upload(0, "open/f");
  }
  MemoryFileSystem& disk(std::size_t n) { return *farm_.machines[n].disk; }
  void settle() {
    for (int i = 0; i < 30; ++i) farm_.advance(200);
  }
  // Publishes the file, and then reads its directory.
  void upload(std::size_t n, const std::string& path) {
    farm_.advance(1000);
    farm_.upload(n, path, "");
    farm_.observe(n, std::string(parent_path(path)));
    settle();
  }
  void close_for_an_upload(std::size_t n) {
    farm_.advance(1000);
    disk(n).app_chmod("open", 0700);
    farm_.observe(n, "open");
    upload(n, "open/new");
  }
  void remove(std::size_t n, const std::string& directory) {
    for (const std::string& path : {directory + "/f", directory}) {
      disk(n).app_remove(path);
      farm_.observe(n, path);
    }
    settle();
  }
  // Node 0 starts after a power loss.
  void recover_with_a_new_directory(std::uint32_t mode) {
    disk(0).app_make_directory("unsynced", mode);
    farm_.machines[0].kv->make_durable();
    farm_.restart_after_power_loss(0);
    farm_.link(0, 1);
    farm_.observe(0, "unsynced");
    farm_.feed(0, ScanFinished{1});
  }
  // Node 2 gets the log of node 0, which has the files. The record of `closed` is in that of
  // node 1.
  void join_without_the_record() {
    disk(1).app_chmod("closed", 0750);
    farm_.observe(1, "closed");
    disk(1).app_chmod("closed", 0700);
    upload(1, "closed/new");
    const ActorId late = farm_.machines[1].index->get(1, "closed")->live->dot.actor;
    farm_.withhold_log(late, 2);
    farm_.link(0, 2);
    settle();
    ASSERT_TRUE(farm_.machines[2].index->get(1, "closed/f"));
  }
  // Node 0 removes `closed`, and so wins against node 1's change of closed/f.
  void lose_against_the_removal() {
    farm_.cut(0, 1);
    farm_.upload(1, "closed/f", "the loser");
    farm_.advance(1000);
    remove(0, "closed");
    farm_.link_all();
    settle();
    ASSERT_FALSE(disk(1).app_stat("closed"));
  }
  // Leaves node 1 only the tasks that are kept for uploads. So a new file can begin there while its
  // directory has to wait.
  void make_busy() {
    farm_.machines[1].stalls = true;
    for (std::size_t n = 0; n < core::Budget::kMaxTasks - 16; ++n)
      farm_.upload(2, std::to_string(n), "");
    farm_.run();
  }
  void restore_the_loser_as(const std::string& path) {
    auto& machine = farm_.machines[1];
    const auto conflicts = machine.index->conflicts(1, false, 10);
    ASSERT_EQ(conflicts.size(), 1u);
    ASSERT_TRUE(machine.replica->restore_conflict(1, "closed/f", conflicts[0].loser.dot, path,
                                                  farm_.now()));
    settle();
    machine.stalls = false;
    settle();
  }
  void expect_the_loser_in(const std::string& directory, std::uint32_t mode) {
    for (std::size_t n = 0; n < 3; ++n) {
      EXPECT_EQ(farm_.shown(n, directory + "/f"), "the loser") << "node " << n;
      EXPECT_EQ(disk(n).stat(directory).value_or(FileStat{}).mode, mode) << "node " << n;
    }
  }
  void expect_private_after_the_split(const std::string& directory) {
    farm_.link_all();
    settle();
    for (std::size_t n = 0; n < 3; ++n) {
      EXPECT_EQ(farm_.shown(n, directory + "/new"), "") << "node " << n;
      EXPECT_EQ(disk(n).stat(directory).value_or(FileStat{}).mode, 0700u) << "node " << n;
    }
  }

  ReplicaFarm farm_{3, true};
};

TEST_F(PrivateDirectoryTest, ALaterUploadDoesNotUndoAChmod) {
  farm_.cut(0, 1);
  disk(0).app_chmod("open", 0700);
  farm_.observe(0, "open");
  upload(1, "open/new");
  expect_private_after_the_split("open");
}

TEST_F(PrivateDirectoryTest, IsRevivedPrivateByAnEarlierUpload) {
  farm_.cut(0, 1);
  upload(1, "closed/new");
  remove(0, "closed");
  expect_private_after_the_split("closed");
}

TEST_F(PrivateDirectoryTest, IsRevivedPrivateByALaterUpload) {
  farm_.cut(0, 1);
  remove(0, "closed");
  upload(1, "closed/new");
  expect_private_after_the_split("closed");
}

TEST_F(PrivateDirectoryTest, IsRevivedPrivateByARestoredConflictOnABusyNode) {
  lose_against_the_removal();
  make_busy();
  restore_the_loser_as("closed/f");
  expect_the_loser_in("closed", 0700);
}

TEST_F(PrivateDirectoryTest, StaysPrivateIfARestoredConflictOvertakesIt) {
  lose_against_the_removal();
  make_busy();
  disk(0).app_make_directory("new", 0700);
  farm_.observe(0, "new");
  settle();
  restore_the_loser_as("new/f");
  expect_the_loser_in("new", 0700);
}

TEST_F(PrivateDirectoryTest, StaysPrivateIfARestoredConflictOvertakesItsRemoval) {
  lose_against_the_removal();
  disk(1).app_make_directory("new", 0700);
  farm_.observe(1, "new");
  settle();
  disk(1).app_remove("new");
  restore_the_loser_as("new/f");
  farm_.observe(1, "new");
  settle();
  expect_the_loser_in("new", 0700);
}

TEST_F(PrivateDirectoryTest, ADirectoryThatOnlyARestoredConflictNeedsIsPublished) {
  lose_against_the_removal();
  restore_the_loser_as("new/f");
  expect_the_loser_in("new", 0755);
  EXPECT_TRUE(farm_.machines[0].index->get(1, "new")->live);
}

TEST_F(PrivateDirectoryTest, IsRevivedPrivateEvenIfItsRemoverSawItPublic) {
  farm_.cut(0, 1);
  close_for_an_upload(1);
  remove(0, "open");
  expect_private_after_the_split("open");
}

TEST_F(PrivateDirectoryTest, BecomesPrivateAgainIfItsRemoverRevivedItFirst) {
  farm_.cut(0, 1);
  close_for_an_upload(1);
  remove(0, "open");
  farm_.held = [](const ReplicaFarm::Packet& packet) {
    return packet.to == 1 && packet.is<Entries>();
  };
  farm_.link(0, 1);
  settle();
  ASSERT_TRUE(disk(0).app_stat("open/new"));
  farm_.cut(0, 1);
  farm_.held = nullptr;
  expect_private_after_the_split("open");
}

TEST_F(PrivateDirectoryTest, StaysPrivateIfItsRemoverUndoesTheRevival) {
  farm_.cut(0, 1);
  farm_.link(0, 2);
  close_for_an_upload(1);
  remove(2, "open");
  farm_.cut(0, 2);
  farm_.link(0, 1);
  const ActorId uploader = farm_.machines[1].index->get(1, "open/new")->live->dot.actor;
  farm_.withhold_log(uploader, 2);
  farm_.link(0, 2);
  settle();
  farm_.held = nullptr;
  expect_private_after_the_split("open");
}

TEST_F(PrivateDirectoryTest, LosesGroupAccessIfTheTwoSidesHadDifferentOwners) {
  for (std::size_t n = 0; n < 3; ++n) {
    disk(n).owned_by(33);
    farm_.machines[n].folder->configure({});
    farm_.feed(n, DiskOpened{1, farm_.machines[n].folder->traits()});
  }
  farm_.cut(0, 1);
  farm_.advance(1000);
  disk(1).app_chown("open", 1000);
  disk(1).app_chmod("open", 0750);
  farm_.observe(1, "open");
  upload(1, "open/new");
  remove(0, "open");
  expect_private_after_the_split("open");
}

TEST_F(PrivateDirectoryTest, OnlyAChmodThatSawThePrivateModeMakesItPublic) {
  farm_.cut(0, 1);
  close_for_an_upload(1);
  disk(0).app_chmod("open", 0751);
  farm_.observe(0, "open");
  expect_private_after_the_split("open");
  disk(0).app_chmod("open", 0775);
  farm_.observe(0, "open");
  farm_.link_all();
  settle();
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(disk(n).stat("open")->mode, 0775u) << "node " << n;
}

TEST_F(PrivateDirectoryTest, IsRevivedPrivateInThePlaceOfAFile) {
  farm_.cut(0, 1);
  upload(1, "closed/new");
  remove(0, "closed");
  farm_.upload(0, "closed", "a file");
  farm_.upload(0, "closed", "an edit");
  expect_private_after_the_split("closed");
}

TEST_F(PrivateDirectoryTest, ArrivesPrivateWhileItsNodeRecoversFromAPowerLoss) {
  recover_with_a_new_directory(0700);
  upload(0, "unsynced/new");
  ASSERT_TRUE(disk(1).app_stat("unsynced/new"));
  EXPECT_EQ(disk(1).stat("unsynced")->mode, 0700u);
}

TEST_F(PrivateDirectoryTest, APowerLossRecoveryDoesNotUndoAChmod) {
  recover_with_a_new_directory(0755);
  disk(0).app_chmod("unsynced", 0700);
  upload(0, "unsynced/new");
  expect_private_after_the_split("unsynced");
}

TEST_F(PrivateDirectoryTest, ANewMemberWaitsForTheRecordOfTheDirectory) {
  join_without_the_record();
  EXPECT_FALSE(disk(2).app_stat("closed"));
  EXPECT_TRUE(disk(2).app_stat("open/f")) << "other files do not wait";
  farm_.held = nullptr;
  settle();
  EXPECT_TRUE(disk(2).app_stat("closed/f"));
  EXPECT_EQ(disk(2).stat("closed").value_or(FileStat{}).mode, 0700u);
}

TEST_F(PrivateDirectoryTest, ANewMemberKeepsWaitingForTheRecordAfterAReconnect) {
  farm_.upload(0, "closed/secret", "bytes");
  settle();
  join_without_the_record();
  farm_.cut(0, 2);
  settle();  // makes the directory for the empty file
  farm_.link(0, 2);
  settle();
  EXPECT_EQ(farm_.shown(2, "closed/secret"), "(nothing)");
}

TEST_F(PrivateDirectoryTest, ANewMemberWaitsOnlyForTheRecordOfTheDirectory) {
  join_without_the_record();
  disk(0).app_chmod("closed", 0750);
  farm_.observe(0, "closed");
  settle();
  EXPECT_TRUE(disk(2).app_stat("closed/f"));
}

TEST(PrivateDirectorySendOnlyTest, AnUploadDoesNotUndoAChmodThatIsHeldBack) {
  ReplicaFarm farm(2, true, {{1, FolderMode::send_only}});
  for (std::size_t n : {0u, 1u}) farm.feed(n, ScanFinished{1});
  farm.link_all();
  const auto change = [&](std::size_t n, const auto& action) {
    action(*farm.machines[n].disk);
    farm.observe(n, "d");
    for (int i = 0; i < 10; ++i) farm.advance(200);
  };
  change(1, [](auto& disk) { disk.app_make_directory("d", 0755); });
  change(0, [](auto& disk) { disk.app_chmod("d", 0700); });
  change(1, [&](auto&) { farm.upload(1, "d/new", "bytes"); });
  EXPECT_EQ(farm.shown(0, "d/new"), "bytes");
  EXPECT_EQ(farm.machines[0].disk->stat("d")->mode, 0700u);
}

// Node 0 only sends. Its removal of `closed` has won against node 1's change of closed/f.
class PrivateDirectorySendOnlyRestoreTest : public ::testing::Test {
 protected:
  PrivateDirectorySendOnlyRestoreTest() {
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    make_directory(0, "closed", 0700);
    farm_.upload(0, "closed/f", "old");
    settle();
    farm_.cut(0, 1);
    farm_.upload(1, "closed/f", "the loser");
    settle();
    for (const char* path : {"closed/f", "closed"}) {
      farm_.machines[0].disk->app_remove(path);
      farm_.observe(0, path);
    }
    farm_.link_all();
    settle();
  }
  void settle() {
    for (int i = 0; i < 30; ++i) farm_.advance(200);
  }
  void make_directory(std::size_t n, const std::string& path, std::uint32_t mode) {
    farm_.machines[n].disk->app_make_directory(path, mode);
    farm_.observe(n, path);
    settle();
  }
  void restore_as(const std::string& path) {
    const auto conflicts = farm_.machines[0].index->conflicts(1, false, 10);
    ASSERT_EQ(conflicts.size(), 1u);
    ASSERT_TRUE(farm_.machines[0].replica->restore_conflict(1, "closed/f", conflicts[0].loser.dot,
                                                            path, farm_.now()));
    settle();
    EXPECT_EQ(farm_.shown(0, path), "the loser");
  }
  void expect_mode(const std::string& directory, std::uint32_t mode) {
    for (const auto& machine : farm_.machines) {
      EXPECT_EQ(machine.disk->stat(directory).value_or(FileStat{}).mode, mode) << directory;
      EXPECT_EQ(machine.index->counts(1).open_conflicts, 0u);
    }
  }

  ReplicaFarm farm_{2, true, {{0, FolderMode::send_only}}};
};

TEST_F(PrivateDirectorySendOnlyRestoreTest, ARemovedDirectoryComesBackPrivate) {
  restore_as("closed/f");
  expect_mode("closed", 0700);
}

TEST_F(PrivateDirectorySendOnlyRestoreTest, DirectoriesThatWereHeldBackKeepTheirModes) {
  make_directory(1, "theirs", 0750);
  make_directory(1, "theirs/inner", 0700);
  restore_as("theirs/inner/f");
  expect_mode("theirs", 0750);
  expect_mode("theirs/inner", 0700);
}

TEST_F(PrivateDirectorySendOnlyRestoreTest, AnUnseenChmodIsNotUndone) {
  make_directory(1, "theirs", 0700);
  farm_.cut(0, 1);
  farm_.machines[1].disk->app_chmod("theirs", 0750);
  farm_.observe(1, "theirs");
  settle();
  restore_as("theirs/f");
  farm_.link_all();
  settle();
  EXPECT_EQ(farm_.shown(1, "theirs/f"), "the loser");
  EXPECT_EQ(farm_.machines[1].disk->stat("theirs")->mode, 0750u);
}

TEST_F(PrivateDirectorySendOnlyRestoreTest, AnUnseenMkdirIsNotUndone) {
  farm_.cut(0, 1);
  make_directory(1, "closed", 0750);
  restore_as("closed/f");
  farm_.link_all();
  settle();
  EXPECT_EQ(farm_.shown(1, "closed/f"), "the loser");
  EXPECT_EQ(farm_.machines[1].disk->stat("closed")->mode, 0750u);
}

TEST_F(PrivateDirectorySendOnlyRestoreTest, ARemovalThatHasNotBeenReadOpensNothing) {
  make_directory(0, "mine", 0700);
  farm_.machines[0].disk->app_remove("mine");
  restore_as("mine/f");
  farm_.observe(0, "mine");
  settle();
  expect_mode("mine", 0700);
}

TEST_F(PrivateDirectorySendOnlyRestoreTest, ADirectoryOnTheDiskKeepsItsOwnMode) {
  make_directory(0, "mine", 0700);
  farm_.machines[1].disk->app_chmod("mine", 0755);
  farm_.observe(1, "mine");
  settle();
  restore_as("mine/f");
  EXPECT_EQ(farm_.machines[0].disk->stat("mine")->mode, 0700u);
}

}  // namespace
}  // namespace syncline::testing::private_directory_cases
