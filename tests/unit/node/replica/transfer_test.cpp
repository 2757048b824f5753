#include <random>

#include "node/replica/base/tasks.h"
#include "node/replica/contents/wants.h"
#include "tests/unit/node/replica/ready_support.h"

// Who is asked for contents, and in which order. Time stands still unless a test advances it, so
// whatever arrives has not waited for a timer.
namespace syncline::testing::transfer_cases {
namespace {

using Packet = ReplicaFarm::Packet;

// More than the budgets of the backlog and of a peer's fresh versions together.
constexpr std::size_t kPhotos = 60, kPhotoBytes = 1 << 20;
constexpr std::size_t kVideoBytes = core::kMaxUninterruptedBytes + kPhotoBytes;

class Transfers : public Ready {
 protected:
  Transfers() : Ready(3) { start(); }

  std::uint64_t files(std::size_t n) { return farm_.machines[n].index->counts(1).files; }
  std::uint64_t pending(std::size_t n) { return farm_.machines[n].index->counts(1).pending; }
  // Leaves node 1 with an album to fetch, and a bulk lane on which nothing arrives.
  void fall_behind() {
    farm_.cut(0, 2);
    farm_.cut(1, 2);
    farm_.held = [](const Packet& p) { return p.lane == Lane::bulk; };
    upload_many(0, kPhotos, kPhotoBytes);
    farm_.run();
    ASSERT_EQ(pending(1), kPhotos);
  }
  // Delivers the oldest message of the bulk lane.
  void pass_one_piece() {
    bool passed = false;
    farm_.held = [&](const Packet& p) {
      return p.lane == Lane::bulk && std::exchange(passed, true);
    };
    farm_.run();
    farm_.held = [](const Packet& p) { return p.lane == Lane::bulk; };
  }
  // Returns how many bytes node 1 receives until it shows the path.
  std::size_t bytes_until(const std::string& path) {
    std::size_t bytes = 0;
    for (farm_.run(); pending(1) > 0 && !farm_.machines[1].disk->app_stat(path); pass_one_piece())
      bytes += limits::range_bytes;
    return bytes;
  }
};

TEST_F(Transfers, AnAlbumComesFromItsWriterWithoutATimer) {
  std::set<std::size_t> asked;  // for contents that they have not offered
  std::set<std::pair<std::size_t, Hash128>> offered;
  farm_.held = [&](const Packet& p) {
    if (p.lane != Lane::control) return false;
    const Message message = *decode(p.message);
    if (const auto* have = std::get_if<Have>(&message)) offered.emplace(p.from, have->hash);
    if (const auto* want = std::get_if<Want>(&message)) {
      for (const Want::Item& item : want->items) {
        if (!offered.contains({p.to, item.hash})) asked.insert(p.to);
      }
    }
    return false;
  };
  upload_many(0, kPhotos, kPhotoBytes);
  farm_.run();
  EXPECT_EQ(pending(1) + pending(2), 0u);
  EXPECT_EQ(files(1) + files(2), 2 * kPhotos);
  EXPECT_THAT(asked, ::testing::ElementsAre(0));
}

TEST_F(Transfers, ANodeWithoutTheContentRefusesAtOnce) {
  farm_.cut(0, 2);
  farm_.held = [](const Packet& p) { return p.from == 0 && p.lane == Lane::bulk; };
  farm_.upload(0, "photo", std::string(kPhotoBytes, 'x'));
  farm_.run();
  farm_.cut(1, 2);
  farm_.link(1, 2);
  farm_.run();
  ASSERT_EQ(pending(2), 1u);
  EXPECT_THAT(replica(2).transfers(), ::testing::IsEmpty()) << "it must not wait for node 1";
  farm_.held = nullptr;
  farm_.run();
  farm_.advance(100);
  EXPECT_EQ(farm_.shown(2, "photo").size(), kPhotoBytes);
}

TEST_F(Transfers, FetchOnMissOvertakesTheBacklog) {
  fall_behind();
  const std::uint64_t find = farm_.find(1, "f59");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), FindView::State::here);
}

TEST_F(Transfers, FetchOnMissOvertakesRunningTransfers) {
  fall_behind();
  const std::uint64_t find = farm_.find(1, "f30");
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), FindView::State::here);
}

TEST_F(Transfers, AMissDoesNotQueueBehindPushedFiles) {
  fall_behind();
  farm_.held = [](const Packet& p) { return p.lane != Lane::control; };
  Bytes noise(limits::inline_content_bytes, '\0');  // pushes are compressed
  for (std::mt19937 random; farm_.machines[0].index->counts(1).files < kPhotos + 20;) {
    std::ranges::generate(noise, [&] { return static_cast<char>(random()); });
    farm_.upload(0, "small" + std::to_string(random()), noise);
  }
  const std::uint64_t find = farm_.find(1, "f59");
  farm_.held = [](const Packet& p) { return p.lane == Lane::small; };
  farm_.run();
  EXPECT_EQ(farm_.state(1, find), FindView::State::here);
}

TEST_F(Transfers, AWaitOvertakesTheBacklog) {
  fall_behind();
  const auto wait = replica(0).start_wait(1, "f59", {}, farm_.now());
  farm_.feed(0, Tick{});
  farm_.run();
  EXPECT_THAT(replica(0).wait_state(*wait).have, ::testing::Contains(farm_.node(1)));
}

TEST_F(Transfers, APassiveWaitDoesNotOvertakeTheBacklog) {
  fall_behind();
  const auto wait = replica(0).start_wait(1, "f59", {.passive = true}, farm_.now());
  farm_.feed(0, Tick{});
  farm_.run();
  EXPECT_THAT(replica(0).wait_state(*wait).lacking, ::testing::Contains(farm_.node(1)));
  farm_.held = nullptr;
  farm_.run();
  EXPECT_THAT(replica(0).wait_state(*wait).have, ::testing::Contains(farm_.node(1)));
}

TEST_F(Transfers, ANewUploadWaitsOnlyForBytesInFlight) {
  farm_.feed(1, LinkPath{farm_.node(0), 1});
  fall_behind();
  bytes_until("f16");
  farm_.upload(0, "new", std::string(kPhotoBytes, '!'));
  EXPECT_LE(bytes_until("new"), 10u << 20);
  EXPECT_GT(pending(1), kPhotos / 2);
}

TEST_F(Transfers, APhotoDoesNotWaitForAVideo) {
  farm_.feed(1, LinkPath{farm_.node(0), 1});
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  farm_.held = [](const Packet& p) { return p.lane == Lane::bulk; };
  farm_.upload(0, "video", std::string(24 << 20, 'v'));
  farm_.run();
  farm_.upload(0, "photo", std::string(kPhotoBytes, 'p'));
  EXPECT_LE(bytes_until("photo"), 8u << 20);
}

TEST_F(Transfers, PhotosInDifferentDirectoriesArriveOneAfterTheOther) {
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  farm_.held = [](const Packet& p) { return p.lane == Lane::bulk; };
  for (const std::string user : {"a", "b", "c", "d"}) {
    farm_.machines[0].disk->app_make_directory(user);
    farm_.observe(0, user);
    farm_.upload(0, user + "/photo", std::string(3 * kPhotoBytes, user[0]));
  }
  farm_.run();
  for (std::size_t bytes = 0; bytes < 4 * kPhotoBytes; bytes += limits::range_bytes)
    pass_one_piece();
  EXPECT_EQ(pending(1), 3u);
}

TEST_F(Transfers, VideosInManyDirectoriesShareOneTurnBesideAPhoto) {
  farm_.feed(1, LinkPath{farm_.node(0), 1});
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  farm_.held = [](const Packet& p) { return p.lane == Lane::bulk; };
  for (const std::string user : {"a", "b", "c", "d", "e"}) {
    farm_.machines[0].disk->app_make_directory(user);
    farm_.observe(0, user);
    farm_.upload(0, user + "/video", std::string(kVideoBytes, user[0]));
  }
  farm_.run();
  farm_.upload(0, "photo", std::string(kPhotoBytes, 'p'));
  EXPECT_LE(bytes_until("photo"), 4 * kPhotoBytes);
}

TEST_F(Transfers, APhotoOvertakesAnImportInAnotherDirectory) {
  farm_.feed(1, LinkPath{farm_.node(0), 1});
  for (const char* directory : {"import", "visitors"}) {
    farm_.machines[0].disk->app_make_directory(directory);
    farm_.observe(0, directory);
  }
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  farm_.held = [](const Packet& p) { return p.lane == Lane::bulk; };
  for (std::size_t n = 0; n < kPhotos; ++n)
    farm_.upload(0, "import/" + std::to_string(n), std::string(kPhotoBytes + n, 'i'));
  farm_.run();
  farm_.upload(0, "visitors/photo", std::string(kPhotoBytes, 'p'));
  EXPECT_LE(bytes_until("visitors/photo"), 6 * kPhotoBytes);
  farm_.held = nullptr;
  farm_.run();
  EXPECT_EQ(pending(1), 0u);
}

TEST_F(Transfers, APhotoDoesNotWaitForSeveralVideos) {
  farm_.feed(1, LinkPath{farm_.node(0), 1});
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  farm_.held = [](const Packet& p) { return p.lane == Lane::bulk; };
  for (const char name : {'a', 'b', 'c', 'd'})
    farm_.upload(0, {name}, std::string(kVideoBytes, name));
  farm_.run();
  farm_.upload(0, "photo", std::string(kPhotoBytes, 'p'));
  EXPECT_LE(bytes_until("photo"), 12u << 20);
}

TEST_F(Transfers, ANewVideoWaitsOnlyForBytesInFlight) {
  farm_.feed(1, LinkPath{farm_.node(0), 1});
  fall_behind();
  bytes_until("f16");
  farm_.upload(0, "video", std::string(kVideoBytes, 'v'));
  EXPECT_LE(bytes_until("video"), kVideoBytes + (10u << 20));
  EXPECT_GT(pending(1), kPhotos / 2);
}

// The small files of an archive have taken all tasks, and their jobs fill the workers' queue.
TEST_F(Transfers, APhotoOvertakesABurstOfSmallFiles) {
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  farm_.machines[1].stalls = true;
  upload_many(0, core::Budget::kMaxTasks + 1, 1);
  farm_.run();
  const auto& jobs = farm_.machines[1].stalled_applies;
  ASSERT_EQ(jobs.size(), core::Budget::kMaxTasks);
  farm_.upload(0, "photo", std::string(kPhotoBytes, 'p'));
  farm_.run();
  ASSERT_EQ(jobs.back().strand, "photo");
  EXPECT_LT(jobs.back().priority, jobs.front().priority);
}

TEST_F(Transfers, ADeletionAndARenameDoNotWaitForTheBacklog) {
  farm_.upload(0, "secret", "x");
  farm_.upload(0, "old", std::string(kPhotoBytes, 'o'));
  farm_.run();
  fall_behind();
  farm_.machines[0].disk->app_remove("secret");
  farm_.machines[0].disk->app_rename("old", "renamed");
  for (const char* path : {"secret", "renamed", "old"}) farm_.observe(0, path);
  farm_.run();
  EXPECT_EQ(farm_.shown(1, "secret"), "(nothing)");
  EXPECT_EQ(farm_.shown(1, "renamed").size(), kPhotoBytes);
}

// Whoever is asked is woken by each message.
TEST_F(Transfers, ALargeContentNeedsAtMostOneRequestPerMebibyte) {
  farm_.upload(0, "first", std::string(kVideoBytes + (4 << 20), 'f'));  // the credit grows
  farm_.run();
  std::size_t messages = 0;
  farm_.held = [&](const Packet& p) {
    messages += p.from == 1 && p.to == 0 && p.lane == Lane::control && p.is<Want>();
    return false;
  };
  farm_.upload(0, "video", std::string(core::kMaxCreditBytes + (4 << 20), 'v'));
  farm_.run();
  EXPECT_EQ(pending(1), 0u);
  EXPECT_LE(messages, 1 + 4u);
}

// A slow link: one piece a second.
class SlowTransfers : public Transfers {
 protected:
  void trickle(int seconds, std::set<std::size_t> slow) {
    for (int second = 0; second < seconds; ++second) {
      std::set<std::size_t> served;
      farm_.held = [&](const Packet& p) {
        return p.lane == Lane::bulk && slow.contains(p.to) && !served.insert(p.to).second;
      };
      farm_.advance(1'000);
    }
    hold_contents();
  }
};

TEST_F(SlowTransfers, AVideoLeavesMostOfTheLineToPhotosButDoesNotStarve) {
  farm_.feed(1, LinkPath{farm_.node(0), 20});
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  hold_contents();
  farm_.upload(0, "video", std::string(kVideoBytes, 'v'));
  upload_many(0, 10, kPhotoBytes - 1);
  trickle(35, {1});
  EXPECT_LE(pending(1), 5u) << "of the video and ten photos";
  const auto views = replica(1).transfers();
  const auto video = std::ranges::find(views, "video", &TransferView::path);
  ASSERT_NE(video, views.end());
  EXPECT_GT(video->done, 3 * limits::range_bytes);
}

TEST_F(SlowTransfers, LittleOfAVideoIsAheadOfAPhoto) {
  farm_.feed(1, LinkPath{farm_.node(0), 20});
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  farm_.upload(0, "fast", std::string(kVideoBytes, 'f'));  // the credit grows to its limit
  farm_.run();
  hold_contents();
  farm_.upload(0, "slow", std::string(2 * kVideoBytes, 's'));
  trickle(50, {1});
  farm_.upload(0, "photo", std::string(kPhotoBytes, 'p'));
  EXPECT_LE(bytes_until("photo"), 3 * kPhotoBytes);
}

TEST_F(SlowTransfers, ALongBurstMakesNoServerUnready) {
  upload_many(0, 10, kPhotoBytes);
  trickle(20, {1, 2});
  for (const std::size_t n : {1u, 2u}) {
    EXPECT_EQ(of(n).state, State::ready) << of(n).reason;
    EXPECT_GE(of(n).folders.at(0).behind_ms, 19'000u);
  }
}

TEST_F(SlowTransfers, OnlyTheSlowServerBecomesUnready) {
  upload_many(0, 10, kPhotoBytes);
  trickle(9, {1});
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
  trickle(3, {1});
  EXPECT_EQ(of(1).state, State::catching_up);
  EXPECT_EQ(of(2).state, State::ready) << of(2).reason;
}

TEST_F(SlowTransfers, TheBacklogsAgeIncludesQueuedTransfers) {
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  upload_many(0, kPhotos, kPhotoBytes);
  trickle(5, {1});
  bytes_until("f50");
  ASSERT_GT(pending(1), 0u);
  farm_.advance(300);
  EXPECT_GE(of(1).folders.at(0).behind_ms, 4'000u);
}

TEST_F(SlowTransfers, AllServersStayReadyIfAllAreStalled) {
  hold_contents();
  for (std::size_t n = 0; n < 3; ++n)
    farm_.upload(n, "photo" + std::to_string(n), std::string(kPhotoBytes + n, 'x'));
  for (int second = 0; second < 15; ++second) farm_.advance(1'000);
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(of(n).state, State::ready) << of(n).reason;
}

}  // namespace
}  // namespace syncline::testing::transfer_cases
