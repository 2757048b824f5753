// Which files wait at their writer, so that a peer's barriers do not wait behind them.
#include "node/replica/peers/push_window.h"

#include "tests/unit/node/replica/ready_support.h"

namespace syncline::push_window_cases {
namespace {

using Farm = testing::ReplicaFarm;

constexpr std::size_t kWindowBytes = 1 << 20, kThumbnailBytes = 200 << 10;

TEST(PushWindowTest, OnlyTheFlowThatFillsTheWindowWaits) {
  core::PushWindow window(kWindowBytes);
  window.add(1, 1, "sessions/ann", 100);
  window.add(2, 1, "2026/01/a.jpg", kWindowBytes / 2);
  EXPECT_FALSE(window.is_full_for(1, "2026/02/b.jpg"));
  window.add(3, 1, "2026/02/b.jpg", kWindowBytes / 2);
  EXPECT_TRUE(window.is_full_for(1, "2026/03/c.jpg"));
  EXPECT_FALSE(window.is_full_for(1, "sessions/bob"));
  EXPECT_FALSE(window.is_full_for(1, "2026.txt"));
  EXPECT_FALSE(window.is_full_for(2, "2026/03/c.jpg")) << "another folder";
  window.release(2);
  EXPECT_FALSE(window.is_full_for(1, "2026/03/c.jpg"));
}

TEST(PushWindowTest, ABurstOverManyDirectoriesGetsNoLargerWindow) {
  core::PushWindow window(kWindowBytes);
  std::uint64_t files = 0;
  for (int n = 0; n < 10'000; ++n) {
    const std::string path = std::to_string(n % 16) + "/photo";
    if (!window.is_full_for(1, path)) window.add(++files, 1, path, 10'000);
  }
  EXPECT_LE(files * 10'000, 2 * kWindowBytes);
}

// Node 0 writes thumbnails, and node 1 does not get them.
class BurstTest : public testing::Ready {
 protected:
  BurstTest() : Ready(3) { start(); }

  void visit(std::size_t n) {
    replica(n).start_barrier({}, farm_.now());
    farm_.feed(n, Tick{});
    farm_.run();
  }
  void write_thumbnails() {
    farm_.held = [](const Farm::Packet& p) { return p.to == 1 && p.is<Entries>(); };
    upload_many(0, 20, kThumbnailBytes);
    farm_.run();
  }
  bool is_paced() { return farm_.holds_back(0, "next"); }
};

TEST_F(BurstTest, ItWaitsForTheSlowestPeerWithBarriers) {
  visit(1);
  visit(2);
  write_thumbnails();
  farm_.advance(200);
  EXPECT_TRUE(is_paced());
  EXPECT_FALSE(farm_.holds_back(0, "sessions/ann"));
  farm_.held = nullptr;
  farm_.run();
  farm_.advance(200);
  EXPECT_FALSE(is_paced());
}

TEST_F(BurstTest, ItDoesNotWaitForAPeerWithoutBarriers) {
  visit(2);
  write_thumbnails();
  farm_.advance(200);
  EXPECT_FALSE(is_paced());
}

TEST_F(BurstTest, ItDoesNotWaitForAPeerThatHangs) {
  visit(1);
  write_thumbnails();
  ASSERT_TRUE(is_paced());
  farm_.advance(2'000);
  EXPECT_FALSE(is_paced());
}

TEST_F(BurstTest, AServerWithBarriersKeepsFewWritesQueued) {
  visit(1);
  farm_.machines[1].slow = farm_.machines[2].slow = true;
  upload_many(0, 10, kThumbnailBytes);
  farm_.run();
  EXPECT_TRUE(replica(1).is_full());
  EXPECT_FALSE(replica(2).is_full());
}

}  // namespace
}  // namespace syncline::push_window_cases
