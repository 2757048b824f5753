// `verify` compares what the nodes hold, not their positions.
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::comparison_cases {
namespace {

class ComparisonTest : public ::testing::Test {
 protected:
  ComparisonTest() {
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    for (const char* path : {"a", "b", "c"}) farm_.upload(0, path, path);
    farm_.run();
  }
  ComparisonResult compare() {
    Replica& replica = *farm_.machines[0].replica;
    replica.start_comparison(farm_.now());
    EXPECT_EQ(replica.comparison_result(ReplicaFarm::node(1)), ComparisonResult::comparing);
    for (int i = 0; i < 3; ++i) farm_.advance(1);
    return result();
  }
  ComparisonResult result() const {
    return farm_.machines[0].replica->comparison_result(ReplicaFarm::node(1));
  }

  ReplicaFarm farm_{2, true};
};

TEST_F(ComparisonTest, DetectsAMissingFileDespiteEqualVersionVectors) {
  EXPECT_EQ(compare(), ComparisonResult::same);
  farm_.machines[1].index->erase(1, "b");
  ASSERT_EQ(farm_.machines[0].index->vector(), farm_.machines[1].index->vector());
  EXPECT_EQ(compare(), ComparisonResult::diverged);
}

TEST_F(ComparisonTest, AChangeOnItsWayIsNoDivergence) {
  farm_.held = [](const ReplicaFarm::Packet& packet) { return packet.is<Entries>(); };
  farm_.upload(1, "d", "new");
  farm_.advance(10);
  EXPECT_EQ(compare(), ComparisonResult::comparing);
  for (int i = 0; i < 40; ++i) farm_.advance(1000);
  EXPECT_EQ(result(), ComparisonResult::changing);
  farm_.held = nullptr;
  farm_.run();
  EXPECT_EQ(compare(), ComparisonResult::same);
}

TEST_F(ComparisonTest, LaterChangesDoNotDelayAComparison) {
  farm_.held = [](const ReplicaFarm::Packet& packet) { return !packet.is<Announce>(); };
  ASSERT_EQ(compare(), ComparisonResult::comparing);
  farm_.upload(0, "d", "new here");
  farm_.upload(1, "e", "new there");
  farm_.held = [](const ReplicaFarm::Packet& packet) { return packet.is<Entries>(); };
  farm_.advance(1);
  EXPECT_EQ(result(), ComparisonResult::same);
}

TEST_F(ComparisonTest, APageIsComparedAgainOnceItsChangeHasArrived) {
  farm_.held = [](const ReplicaFarm::Packet& packet) { return packet.is<Entries>(); };
  farm_.upload(0, "d", "beyond the end of the peer's last page");
  ASSERT_EQ(compare(), ComparisonResult::comparing);
  farm_.held = nullptr;
  farm_.run();
  farm_.advance(200);
  EXPECT_EQ(result(), ComparisonResult::same);
}

}  // namespace
}  // namespace syncline::testing::comparison_cases
