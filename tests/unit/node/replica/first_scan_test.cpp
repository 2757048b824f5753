// What a new member brings along is an old copy, even if an apply runs beside its reads.
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::first_scan_cases {
namespace {

class FirstScanTest : public ::testing::Test {
 protected:
  // Node 1 has an old copy of d. Node 0 has edited one file since, removed one, and closed d.
  FirstScanTest() {
    farm_.feed(0, ScanFinished{1});
    for (std::size_t n : {0u, 1u}) {
      disk(n).app_make_directory("d");
      for (const char* path : kFiles) disk(n).app_write(path, "old");
    }
    for (const char* path : {"d", "d/edited", "d/removed"}) farm_.observe(0, path);
    farm_.advance(5000);
    farm_.upload(0, "d/edited", "newer");
    disk(0).app_remove("d/removed");
    farm_.observe(0, "d/removed");
    disk(0).app_chmod("d", 0700);
    farm_.observe(0, "d");
    farm_.advance(5000);
  }
  MemoryFileSystem& disk(std::size_t n) { return *farm_.machines[n].disk; }

  // The chmod of d is applied while the scan reads the files. The scan ends after that.
  void scan_across_an_apply() {
    ReplicaFarm::Machine& late = farm_.machines[1];
    late.blind = true;
    std::vector<Observed> reads;
    farm_.observe(1, "d");
    for (const char* path : kFiles) reads.push_back(farm_.begin_read(1, path));
    farm_.link_all();
    farm_.observe(1, "d");
    farm_.run();
    ASSERT_EQ(disk(1).stat("d")->mode, 0700u);
    for (const Observed& read : reads) farm_.feed(1, read);
    farm_.feed(1, ScanFinished{1});
    late.blind = false;
  }
  void expect_that_the_copy_loses() {
    for (int i = 0; i < 30; ++i) farm_.advance(200);
    for (std::size_t n : {0u, 1u}) {
      EXPECT_EQ(farm_.shown(n, "d/edited"), "newer") << "node " << n;
      EXPECT_EQ(farm_.shown(n, "d/removed"), "(nothing)") << "node " << n;
    }
  }

  static constexpr std::array kFiles{"d/edited", "d/removed"};
  ReplicaFarm farm_{2, true};
};

TEST_F(FirstScanTest, AReadBesideAnApplyStillFindsAnOldCopy) {
  scan_across_an_apply();
  expect_that_the_copy_loses();

  disk(1).app_write("d/removed", "uploaded again");
  disk(1).app_set_mtime("d/removed", 1);
  farm_.observe(1, "d/removed");
  farm_.run();
  EXPECT_EQ(farm_.shown(0, "d/removed"), "uploaded again") << "later writes are news";
}

TEST_F(FirstScanTest, TheScanAfterAKillStillFindsAnOldCopy) {
  scan_across_an_apply();
  farm_.restart(1);
  for (const char* path : kFiles) farm_.observe(1, path);
  farm_.feed(1, ScanFinished{1});
  farm_.link_all();
  expect_that_the_copy_loses();
}

TEST_F(FirstScanTest, AFileFoundAfterTheNextStartIsPublished) {
  scan_across_an_apply();
  expect_that_the_copy_loses();
  farm_.restart(1);
  disk(1).app_write("d/removed", "uploaded again");
  disk(1).app_set_mtime("d/removed", 1);
  farm_.observe(1, "d/removed");
  farm_.feed(1, ScanFinished{1});
  farm_.link_all();
  EXPECT_EQ(farm_.shown(0, "d/removed"), "uploaded again");
}

TEST_F(FirstScanTest, ACopyOfTheLiveVersionIsNoNewVersion) {
  const Dot live = farm_.machines[0].index->get(1, "d/edited")->live->dot;
  farm_.machines[1].blind = true;
  farm_.link_all();
  disk(1).app_write("d/edited", "newer");
  farm_.machines[1].blind = false;
  farm_.run();
  EXPECT_EQ(farm_.machines[1].index->get(1, "d/edited")->disk->dot, live);
  EXPECT_EQ(farm_.machines[0].index->get(1, "d/edited")->live->dot, live);
  EXPECT_TRUE(farm_.machines[1].index->conflicts_of(1, "d/edited").empty());
}

// Even a conflict that a peer resolves at once would run the hook, for each file of a backup.
TEST_F(FirstScanTest, ARestoredCopyOfAnOverwrittenVersionIsNeverListed) {
  farm_.machines[1].index->set_old_copy(1, true);
  farm_.link_all();
  for (const char* path : kFiles) farm_.observe(1, path);
  farm_.feed(1, ScanFinished{1});
  expect_that_the_copy_loses();
  for (const auto& machine : farm_.machines)
    EXPECT_TRUE(machine.index->conflicts_of(1, "d/edited").empty());
}

}  // namespace
}  // namespace syncline::testing::first_scan_cases
