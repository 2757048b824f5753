// A node pushes its writes to its peers. Peers request whatever a full lane has refused.
#include <gtest/gtest.h>

#include <random>

#include "tests/unit/node/replica/farm.h"

namespace syncline::push_cases {
namespace {

using Farm = testing::ReplicaFarm;

TEST(PushTest, ARefusedPushIsFetchedAsSoonAsTheLaneHasCapacity) {
  Farm farm(2);
  for (std::size_t n : {0u, 1u}) farm.feed(n, ScanFinished{1});
  farm.link_all();
  farm.upload(0, "first", "taken");
  farm.run();
  farm.held = [](const Farm::Packet& p) { return p.is<Entries>(); };
  farm.upload(0, "second", "refused");
  farm.run();
  ASSERT_EQ(farm.packets.size(), 1u) << "the push";
  farm.packets.clear();
  farm.held = nullptr;
  farm.feed(0, SendRefused{Farm::node(1), Lane::small});
  farm.run();
  EXPECT_EQ(farm.shown(1, "second"), "(nothing)");
  farm.feed(0, LaneWritable{Farm::node(1), Lane::small});
  farm.run();
  EXPECT_EQ(farm.shown(1, "second"), "refused") << "without a wait";
}

// Uploads on node 0 until `enough`; how many it took. No packing makes them smaller.
std::size_t upload_until(Farm& farm, const std::function<bool()>& enough) {
  std::mt19937 random(7);
  std::size_t count = 0;
  for (; count < 200 && !enough(); ++count) {
    std::string bytes(200 << 10, '\0');
    for (char& c : bytes) c = static_cast<char>(random());
    farm.upload(0, "file " + std::to_string(count), bytes);
    farm.run();
  }
  return count;
}

struct PaceTest : ::testing::Test {
  void SetUp() override {
    for (std::size_t n : {0u, 1u, 2u}) farm.feed(n, ScanFinished{1});
    farm.link(0, 1);
    farm.run();
  }
  bool is_ahead() { return farm.holds_back(0, "next"); }
  Farm farm{3};
};

TEST_F(PaceTest, AWriterIsAheadUntilItsPeerAcknowledges) {
  farm.held = [](const Farm::Packet& p) { return p.is<Entries>(); };
  EXPECT_LT(upload_until(farm, [&] { return is_ahead(); }), 200u);
  farm.held = nullptr;
  farm.run();
  EXPECT_FALSE(is_ahead()) << "after so much of it the peer says at once that it has come";
}

TEST_F(PaceTest, ChangesOfAttributesAreAcknowledgedEarlyOnlyWhileTheDiskKeepsUp) {
  constexpr int kFiles = 1300;
  for (int n = 0; n < kFiles; ++n) farm.upload(0, std::to_string(n), "");
  farm.advance(200);
  farm.machines[1].slow = true;
  const auto unconfirmed_after_chmods = [&](int first, int end) {
    for (int n = first; n < end; ++n) {
      farm.machines[0].disk->app_chmod(std::to_string(n), 0600);
      farm.observe(0, std::to_string(n));
      farm.run();
    }
    return farm.machines[0].replica->peers().front().behind;
  };
  EXPECT_LT(unconfirmed_after_chmods(0, 200), 128u);
  EXPECT_GT(unconfirmed_after_chmods(200, kFiles), 200u);
}

TEST_F(PaceTest, ASlowPeerHoldsTheWriterBackOnlyBriefly) {
  farm.held = [](const Farm::Packet& p) { return p.is<Entries>(); };
  ASSERT_LT(upload_until(farm, [&] { return is_ahead(); }), 200u);
  farm.now_ms += 600;
  EXPECT_FALSE(is_ahead());
}

TEST_F(PaceTest, ASinglePeerThatKeepsUpIsEnough) {
  farm.link(0, 2);
  farm.run();
  farm.held = [](const Farm::Packet& p) { return p.to == 1 && p.is<Entries>(); };
  // The writer waits a moment for the slow peer, but not so long that it would count as stalled.
  upload_until(farm, [count = 0]() mutable { return ++count > 10; });
  farm.advance(100);
  EXPECT_EQ(upload_until(farm, [&] { return is_ahead(); }), 200u);
}

TEST_F(PaceTest, ANodeAppliesBackpressureWhileManyWritesAreQueued) {
  farm.machines[1].slow = true;
  const std::size_t count = upload_until(farm, [&] { return farm.machines[1].replica->is_full(); });
  EXPECT_LT(count, 200u);
  farm.machines[1].slow = false;
  farm.run();
  EXPECT_FALSE(farm.machines[1].replica->is_full());
  EXPECT_EQ(farm.shown(1, "file 0").size(), 200u << 10);
}

}  // namespace
}  // namespace syncline::push_cases
