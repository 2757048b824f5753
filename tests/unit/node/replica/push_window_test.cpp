// Which files wait at their writer, so that uploads and a peer's barriers do not wait behind them.
#include "node/replica/peers/push_window.h"

#include "node/replica/observer/burst_allowance.h"
#include "node/replica/peers/peers.h"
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
  window.release(2, 0, 0);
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

TEST(BurstAllowanceTest, TheBurstsOwnDirectoriesLeaveTheUploadsAllowanceAlone) {
  core::BurstAllowance allowance(kThumbnailBytes);
  allowance.on_burst_waits("2026/cache/00/page");
  for (const auto& [path, is_new] : {std::pair("2026/cache/ff/page", false), {"2026/12/a", true}}) {
    EXPECT_TRUE(allowance.take(path, is_new, kThumbnailBytes, 0));
    EXPECT_FALSE(allowance.take(path, is_new, 1, 0));
  }
  EXPECT_TRUE(allowance.take("2026/01/upload.jpg", false, kThumbnailBytes, 0));
  EXPECT_FALSE(allowance.take("2026/02/upload.jpg", false, 1, 0));
  EXPECT_TRUE(allowance.take("2026/02/upload.jpg", false, 1, 1)) << "the next round";
}

TEST(PushWindowTest, GrowsByTheBytesThatADistantPeerAcknowledgesPerRoundTrip) {
  constexpr std::uint64_t kRttMs = 100;
  core::PushWindow window(kWindowBytes);
  window.add(1, 1, "a", kWindowBytes);
  window.add(2, 1, "b", kWindowBytes);
  window.release(1, 1'000, kRttMs);
  EXPECT_FALSE(window.is_full_for(1, "c"));
  window.release(1, 1'000 + kRttMs, kRttMs);
  EXPECT_TRUE(window.is_full_for(1, "c"));
}

// Node 0 writes thumbnails, and some of the others do not get them.
class BurstTest : public testing::Ready {
 protected:
  BurstTest() : Ready(3) { start(); }

  void visit(std::size_t n) {
    replica(n).start_barrier({}, farm_.now());
    farm_.feed(n, Tick{});
    farm_.run();
  }
  void write_thumbnails(std::set<std::size_t> slow, char first = 'a') {
    farm_.held = [slow](const Farm::Packet& p) { return slow.contains(p.to) && p.is<Entries>(); };
    for (char letter = first; letter < first + 10; ++letter)
      farm_.upload(0, std::string{letter}, std::string(kThumbnailBytes, letter));
    farm_.run();
  }
  void release_thumbnails() {
    farm_.held = nullptr;
    farm_.run();
  }
  // True if one more thumbnail than the allowance admits has to wait.
  bool is_paced() {
    std::vector<WatchEvent> events;
    for (int i = 0; i < 4; ++i) {
      WatchEvent& event = events.emplace_back();
      event.kind = WatchEvent::Kind::closed_write;
      event.path = directory_ + std::to_string(++probes_) + ".jpg";
      event.file_bytes = kThumbnailBytes;
    }
    farm_.feed(0, PathsChanged{1, events});
    return std::ranges::none_of(farm_.machines[0].reads, [&](const auto& read) {
      return read.request.path == events.back().path;
    });
  }

  std::string directory_;
  unsigned probes_ = 0;
};

TEST_F(BurstTest, WaitsUnreadUntilAPeerHasAcknowledged) {
  write_thumbnails({1, 2});
  farm_.advance(200);
  EXPECT_TRUE(is_paced());
  EXPECT_FALSE(farm_.holds_back(0, "photos/upload.jpg"));
  release_thumbnails();
  EXPECT_FALSE(is_paced()) << "compressed files must be acknowledged without a timer, too";
}

TEST_F(BurstTest, IsOvertakenByAnUploadIntoItsTopLevelDirectory) {
  for (const char* directory : {"2026", "2026/cache", "2026/01"}) {
    farm_.machines[0].disk->app_make_directory(directory);
    farm_.observe(0, directory);
  }
  farm_.held = [](const Farm::Packet& p) { return p.is<Entries>(); };
  for (char letter = 'a'; letter < 'm'; ++letter)
    farm_.upload(0, std::string("2026/cache/") + letter, std::string(kThumbnailBytes, letter));
  directory_ = "2026/cache/";
  EXPECT_TRUE(is_paced());
  EXPECT_FALSE(farm_.holds_back(0, "2026/01/upload.jpg"));
}

TEST_F(BurstTest, WaitsForTheSlowestPeerWithBarriers) {
  visit(1);
  visit(2);
  write_thumbnails({1});
  farm_.advance(200);
  EXPECT_TRUE(is_paced());
  EXPECT_FALSE(farm_.holds_back(0, "sessions/ann"));
  release_thumbnails();
  farm_.advance(200);
  EXPECT_FALSE(is_paced());
}

TEST_F(BurstTest, WaitsOnlyBrieflyForASlowerPeerWithoutBarriers) {
  write_thumbnails({1});
  EXPECT_TRUE(is_paced());
  for (int i = 0; i < 4; ++i) farm_.advance(50);
  EXPECT_FALSE(is_paced());
}

TEST_F(BurstTest, APeerThatWasLeftBehindCountsAgainOnceItHasCaughtUp) {
  write_thumbnails({1});
  for (int i = 0; i < 4; ++i) farm_.advance(50);
  write_thumbnails({1}, 'A');
  EXPECT_FALSE(is_paced());
  release_thumbnails();
  farm_.advance(200);
  write_thumbnails({1}, '0');
  EXPECT_TRUE(is_paced());
}

TEST_F(BurstTest, DoesNotWaitForAHungPeer) {
  visit(1);
  write_thumbnails({1});
  ASSERT_TRUE(is_paced());
  farm_.advance(2'000);
  EXPECT_FALSE(is_paced());
}

TEST_F(BurstTest, ContinuesIfAllPeersHang) {
  write_thumbnails({1, 2});
  farm_.advance(core::kRequestTimeoutMs - 1'000);
  ASSERT_TRUE(is_paced()) << "a slow line is no hang";
  farm_.advance(1'000);
  EXPECT_FALSE(is_paced());
}

TEST_F(BurstTest, AReceiverKeepsFewWritesQueued) {
  farm_.machines[1].slow = true;
  upload_many(0, 10, kThumbnailBytes);
  farm_.run();
  EXPECT_TRUE(replica(1).is_full());
  EXPECT_FALSE(replica(2).is_full());
}

}  // namespace
}  // namespace syncline::push_window_cases
