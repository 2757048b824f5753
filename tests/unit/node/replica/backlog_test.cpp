// `status` reports an old backlog that does not shrink, although every server is still ready.
#include "node/replica/health/backlog_watch.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::backlog_cases {
namespace {

using Farm = ReplicaFarm;

class BacklogTest : public ::testing::Test {
 protected:
  BacklogTest() {
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    pass(5);
  }
  void pass(int seconds) {
    for (int i = 0; i < seconds; ++i) farm_.advance(1000);
  }
  bool reports(std::size_t n) {
    const Replica& replica = *farm_.machines[n].replica;
    EXPECT_EQ(replica.readiness().state, Readiness::State::ready);
    return std::ranges::count(replica.problems(), ProblemKind::backlog, &ProblemView::kind) > 0;
  }
  void expect_report_until_healed() {
    pass(50);
    EXPECT_FALSE(reports(0) || reports(1));
    pass(20);
    EXPECT_TRUE(reports(0) && reports(1));
    farm_.held = nullptr;
    for (Farm::Machine& machine : farm_.machines) machine.stalls = false;
    pass(5);
    EXPECT_FALSE(reports(0) || reports(1));
  }

  Farm farm_{2, true};
};

TEST_F(BacklogTest, ServersThatLagEquallyReportTheirBacklog) {
  for (Farm::Machine& machine : farm_.machines) machine.stalls = true;
  farm_.upload(0, "a", "a");
  farm_.upload(1, "b", "b");
  expect_report_until_healed();
}

TEST_F(BacklogTest, AWriterReportsChangesThatItsPeerHasNotReceived) {
  farm_.held = [](const Farm::Packet&) { return true; };
  farm_.upload(0, "a", "a");
  farm_.upload(1, "b", "b");
  expect_report_until_healed();
}

TEST_F(BacklogTest, ABusyFarmThatKeepsUpReportsNothing) {
  for (int second = 0; second < 150; ++second) {
    farm_.upload(0, "file" + std::to_string(second), "x");
    pass(1);
    ASSERT_FALSE(reports(0) || reports(1));
  }
}

TEST(BacklogTrendTest, OnlyABacklogThatHalvesWithinAMinuteIsShrinking) {
  core::BacklogTrend quick, slow, hidden;
  for (std::uint64_t second = 0; second < 70; ++second) {
    quick.add(second * 1000, 1000 - 10 * second);
    slow.add(second * 1000, 1000 - second);
    hidden.add(second * 1000, second % 3 == 0 ? 5000 : 10);
  }
  EXPECT_TRUE(quick.is_shrinking());
  EXPECT_FALSE(slow.is_shrinking());
  EXPECT_FALSE(hidden.is_shrinking()) << "other uploads come and go, but the old change stays";
}

}  // namespace
}  // namespace syncline::testing::backlog_cases
