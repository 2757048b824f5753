// A folder that was copied to a new disk catches up as after any stop.
#include "node/folder/recovery/tree_origin.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::copied_folder_cases {
namespace {

// Node 1 is stopped, and its files are replaced by copies.
class CopiedFolderTest : public ::testing::Test {
 protected:
  CopiedFolderTest() {
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    for (const char* path : kFiles) disk(0).app_write(path, "old");
    farm_.advance(10);
    for (const char* path : kFiles) farm_.observe(0, path);
    settle();
    farm_.restart(1);
    for (const char* path : kFiles) {
      const std::int64_t mtime_ns = disk(1).app_stat(path)->fingerprint.mtime_ns;
      disk(1).app_replace(path, "old");
      disk(1).app_set_mtime(path, mtime_ns);
    }
  }
  MemoryFileSystem& disk(std::size_t n) { return *farm_.machines[n].disk; }
  void settle() {
    for (int i = 0; i < 30; ++i) farm_.advance(200);
  }
  void start(const std::function<void()>& before_the_scan = [] {}) {
    farm_.machines[1].replica->forget_disk(1, "", copy_lookup(TreeOrigin::copied, disk(1).copy()));
    before_the_scan();
    farm_.link_all();  // the peer's changes arrive long before a large folder has been read
    for (const char* path : kFiles) farm_.observe(1, path);
    farm_.feed(1, ScanFinished{1});
    settle();
  }
  void expect_everywhere(const std::string& a, const std::string& b, std::uint64_t conflicts) {
    for (std::size_t n : {0u, 1u}) {
      EXPECT_EQ(farm_.shown(n, "a"), a) << "node " << n;
      EXPECT_EQ(farm_.shown(n, "b"), b) << "node " << n;
      EXPECT_EQ(farm_.machines[n].index->counts(1).open_conflicts, conflicts) << "node " << n;
    }
  }

  static constexpr std::array kFiles{"a", "b"};
  ReplicaFarm farm_{2, true};
};

TEST_F(CopiedFolderTest, ChangesOnOtherServersAreNoConflicts) {
  farm_.upload(0, "a", "newer");
  disk(0).app_remove("b");
  farm_.observe(0, "b");
  start();
  expect_everywhere("newer", "(nothing)", 0);
}

TEST_F(CopiedFolderTest, AnEditIsReplicatedAndAMissingFileIsFetched) {
  disk(1).app_remove("b");
  farm_.advance(1000);
  disk(1).app_write("a", "o");
  start();
  expect_everywhere("o", "old", 0);
}

TEST_F(CopiedFolderTest, TheSiteMayChangeFilesThatTheScanHasNotReached) {
  start([this] {
    disk(1).app_write("a", "o");
    disk(1).app_remove("b");
  });
  expect_everywhere("o", "(nothing)", 0);
}

TEST_F(CopiedFolderTest, LostAttributesAreRepaired) {
  const std::uint32_t mode = disk(0).app_stat("b")->mode;
  farm_.upload(0, "a", "newer");
  for (const char* path : kFiles) disk(1).app_chmod(path, 0666);
  start();
  expect_everywhere("newer", "old", 0);
  for (std::size_t n : {0u, 1u}) EXPECT_EQ(disk(n).app_stat("b")->mode, mode);
}

TEST_F(CopiedFolderTest, ACorruptOrTruncatedCopyReplacesNothingSilently) {
  disk(1).rot("a", 0);
  disk(1).app_write("b", "o");
  farm_.advance(1000);
  disk(1).app_chmod("b", 0644);
  disk(1).app_chmod("", 0755);  // the copy ends
  start();
  EXPECT_EQ(farm_.shown(1, "a"), "old");
  EXPECT_EQ(farm_.machines[0].index->counts(1).open_conflicts, 2u);
}

TEST_F(CopiedFolderTest, AFileThatAKilledCopyHasLeftEmptyReplacesNothingSilently) {
  farm_.advance(1000);
  disk(1).app_write("b", "");
  start();
  EXPECT_EQ(farm_.machines[0].index->counts(1).open_conflicts, 1u);
}

}  // namespace
}  // namespace syncline::testing::copied_folder_cases
