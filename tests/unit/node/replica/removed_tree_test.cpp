// What an application has removed stays removed, in whatever order reads and logs arrive.
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::removed_tree_cases {
namespace {

class RemovedTreeTest : public ::testing::Test {
 protected:
  // All three nodes have d/f.
  RemovedTreeTest() {
    for (std::size_t n = 0; n < 3; ++n) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    disk(0).app_make_directory("d");
    farm_.observe(0, "d");
    farm_.upload(0, "d/f", "bytes");
    settle();
  }
  MemoryFileSystem& disk(std::size_t n) { return *farm_.machines[n].disk; }
  void settle() {
    for (int i = 0; i < 30; ++i) farm_.advance(200);
  }
  Observed read_path(const std::string& path) { return farm_.begin_read(0, path); }
  void remove(std::size_t n, const std::string& path) {
    disk(n).app_remove(path);
    farm_.observe(n, path);
  }
  void ignore(std::size_t n, std::string_view rules) {
    farm_.feed(n, IgnoreChanged{1, std::make_shared<IgnoreRules>(IgnoreRules::parse(rules))});
  }
  void expect_nowhere(const std::string& path) {
    settle();
    for (std::size_t n = 0; n < 3; ++n) EXPECT_FALSE(disk(n).app_stat(path)) << "node " << n;
  }
  // Node 0 removes d/f and node 1 removes d. Node 2 has heard of neither.
  void remove_behind_a_slow_link() {
    farm_.held = [](const ReplicaFarm::Packet& p) { return p.from == 0 && p.to == 2; };
    remove(0, "d/f");
    farm_.run();
    disk(1).app_remove("d");
  }

  ReplicaFarm farm_{3, true};
};

TEST_F(RemovedTreeTest, ALateReadOfAFileDoesNotBringItsDirectoryBack) {
  const Observed late = read_path("d/f");
  remove(0, "d/f");
  remove(0, "d");
  farm_.feed(0, late);
  EXPECT_FALSE(disk(0).app_stat("d"));
  expect_nowhere("d");
}

TEST_F(RemovedTreeTest, ANewTimeOfAnEmptiedDirectoryDoesNotBringItBack) {
  remove(0, "d/f");
  settle();
  disk(1).app_write("d/temporary", "makes the first removal fail");
  remove(0, "d");
  farm_.run();
  disk(1).app_remove("d/temporary");
  farm_.observe(1, "d");
  expect_nowhere("d");
}

TEST_F(RemovedTreeTest, ADirectoryThatWasNeverSeenTakesItsFilesAlong) {
  disk(0).app_make_directory("new");
  farm_.upload(0, "new/f", "other bytes");
  disk(0).app_remove("new/f");
  remove(0, "new");
  expect_nowhere("new");
}

TEST_F(RemovedTreeTest, ALateReadOfAFileDoesNotEmptyTheDirectoryInItsPlace) {
  disk(0).app_write("new", "a file at first");
  const Observed late = read_path("new");
  disk(0).app_remove("new");
  disk(0).app_make_directory("new");
  farm_.upload(0, "new/f", "other bytes");
  farm_.feed(0, late);
  settle();
  EXPECT_EQ(farm_.shown(1, "new/f"), "other bytes");
  EXPECT_EQ(farm_.machines[0].index->counts(1).open_conflicts, 0u);
}

TEST_F(RemovedTreeTest, AnIgnoredFileDoesNotBringItsDirectoryBack) {
  for (std::size_t n = 0; n < 3; ++n) {
    ignore(n, "f\n");
    farm_.feed(n, ScanFinished{1});
  }
  disk(0).app_remove("d/f");
  remove(0, "d");
  settle();
  EXPECT_FALSE(disk(0).app_stat("d"));
  EXPECT_EQ(farm_.shown(1, "d/f"), "bytes");
}

TEST_F(RemovedTreeTest, APeerThatHearsOfTheDirectoryFirstDoesNotBringItBack) {
  remove_behind_a_slow_link();
  farm_.observe(1, "d");
  farm_.run();
  EXPECT_FALSE(disk(1).app_stat("d"));
  farm_.held = nullptr;
  expect_nowhere("d");
}

TEST_F(RemovedTreeTest, APeerThatHearsOfTheDirectoryFirstLeavesTheFileInItsPlace) {
  remove_behind_a_slow_link();
  farm_.upload(1, "d", "a file now");
  farm_.run();
  farm_.held = nullptr;
  settle();
  for (std::size_t n = 0; n < 3; ++n) {
    EXPECT_EQ(farm_.shown(n, "d"), "a file now");
    EXPECT_EQ(farm_.machines[n].index->counts(1).open_conflicts, 0u);
  }
}

// A mount inside the folder counts as an ignore rule.
TEST_F(RemovedTreeTest, FilesHiddenByAMountAreNotDeletedIfAnApplyRacesTheRead) {
  ignore(0, "/d\n");
  farm_.feed(0, ScanFinished{1});
  disk(0).app_remove("d/f");
  settle();
  ignore(0, "");
  const Observed crossed_by_an_apply = read_path("d/f");
  farm_.observe(0, "d");
  farm_.run();
  disk(1).app_chmod("d", 0700);
  farm_.observe(1, "d");
  farm_.run();
  farm_.feed(0, crossed_by_an_apply);
  farm_.feed(0, ScanFinished{1});
  settle();
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(farm_.shown(n, "d/f"), "bytes");
}

TEST_F(RemovedTreeTest, AFileThatGoesWithItsDirectoryDuringItsApplyGoesEverywhere) {
  farm_.machines[1].slow = true;
  farm_.upload(0, "d/new", "new");
  farm_.run();
  for (const char* path : {"d/new", "d/f", "d"}) disk(1).app_remove(path);
  farm_.upload(1, "d", "a file");
  farm_.machines[1].slow = false;
  expect_nowhere("d/new");
}

// Node 1 revives d for an upload, and removes the upload. Node 2 still shows the directory.
TEST_F(RemovedTreeTest, AFileInThePlaceOfARevivedDirectoryReachesANodeThatIsBehind) {
  const std::string large(2 * limits::inline_content_bytes, 'x');
  farm_.cut(0, 1);
  farm_.cut(1, 2);
  farm_.feed(2, FolderStopped{1, "paused"});
  farm_.upload(1, "d/brief", "brief");
  remove(0, "d/f");
  disk(0).app_remove("d");
  farm_.upload(0, "d", large);
  settle();
  farm_.cut(0, 2);
  farm_.held = [](const ReplicaFarm::Packet& p) { return p.from == 1 && p.is<Entries>(); };
  farm_.link(0, 1);
  settle();
  farm_.cut(0, 1);
  farm_.held = nullptr;
  remove(1, "d/brief");
  farm_.link(1, 2);
  settle();
  farm_.link(0, 1);
  farm_.link(0, 2);
  settle();
  farm_.feed(2, FolderStopped{1, ""});
  farm_.feed(2, ScanFinished{1});
  settle();
  for (std::size_t n = 0; n < 3; ++n) EXPECT_TRUE(farm_.shown(n, "d") == large) << "node " << n;
}

}  // namespace
}  // namespace syncline::testing::removed_tree_cases
