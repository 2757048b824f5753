// A version that only repeats the bytes of another neither loses them nor undoes their removal.
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::renewal_cases {
namespace {

class RenewalTest : public ::testing::Test, public ReplicaFarm {
 protected:
  RenewalTest() : ReplicaFarm(3, true) {
    for (std::size_t n = 0; n < 3; ++n) feed(n, ScanFinished{1});
  }
  MemoryFileSystem& disk(std::size_t n) { return *machines[n].disk; }
  Record live(std::size_t n, const std::string& path) {
    return machines[n].index->get(1, path).value().live.value();
  }
  void settle() {
    for (int i = 0; i < 30; ++i) advance(200);
  }
  bool lists(std::size_t n, const Record& loser) {
    const auto conflict = machines[n].index->conflict(1, loser.path, loser.dot);
    return conflict && !conflict->resolved;
  }
};

// If nodes 0 and 1 were evicted in the middle, node 2 would have the only copy.
TEST_F(RenewalTest, AConflictStaysUntilTheVersionThatRepeatsItHasArrived) {
  link(0, 1), upload(0, "a", "first"), settle(), cut(0, 1);
  const Record first = live(0, "a");
  upload(2, "a", "second"), link(1, 2), settle();
  ASSERT_TRUE(lists(2, first));

  disk(0).app_chmod("a", 0600), observe(0, "a");
  withhold_log(first.dot.actor, 2);
  link(0, 1), settle();
  ASSERT_EQ(shown(1, "a") + shown(2, "a"), "firstsecond");
  EXPECT_TRUE(lists(2, first));

  held = nullptr;
  settle();
  EXPECT_EQ(shown(2, "a"), "first");
  for (std::size_t n = 0; n < 3; ++n) EXPECT_FALSE(lists(n, first)) << "node " << n;
}

TEST_F(RenewalTest, ARemovalWhileTheNodeWasDownWinsOverARenewal) {
  link_all();
  disk(0).app_make_directory("d"), observe(0, "d"), upload(0, "d/f", "entry"), settle();
  cut(0, 2), cut(1, 2);
  disk(1).app_remove("d/f"), observe(1, "d/f"), settle();
  disk(0).app_remove("d"), upload(0, "d", "file"), settle();
  const Record original = live(0, "d");
  restart(1);
  disk(1).app_remove("d"), observe(1, "d"), feed(1, ScanFinished{1});

  // Node 2 hears of the file before it hears that d/f is gone, and repairs the directory.
  withhold_log(live(0, "d/f").dot.actor, 2);
  link(0, 2), advance(100);
  ASSERT_GT(live(0, "d").hlc, original.hlc.next());

  held = nullptr;
  link(0, 1), link(1, 2), settle();
  for (std::size_t n = 0; n < 3; ++n) {
    EXPECT_FALSE(disk(n).app_stat("d")) << "node " << n;
    EXPECT_EQ(machines[n].index->counts(1).open_conflicts, 0u) << "node " << n;
  }
}

TEST_F(RenewalTest, AnOfflineRemovalLosesToAnOfflineEditByAClockThatIsBehind) {
  machines[0].ahead_ms = 20'000;
  link_all(), upload(0, "a", "first"), settle();
  restart(1), restart(2);
  disk(1).app_write("a", "edit"), disk(2).app_remove("a");
  advance(1000);
  for (std::size_t n : {1u, 2u}) observe(n, "a"), feed(n, ScanFinished{1});
  link_all(), settle();
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(shown(n, "a"), "edit") << "node " << n;
}

}  // namespace
}  // namespace syncline::testing::renewal_cases
