// What stands, and what is listed, after changes whose writers had not heard of each other.
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::concurrent_change_cases {
namespace {

class ConcurrentChangeTest : public ::testing::Test {
 protected:
  ConcurrentChangeTest() {
    for (std::size_t n = 0; n < kNodes; ++n) farm_.feed(n, ScanFinished{1});
  }
  MemoryFileSystem& disk(std::size_t n) { return *farm_.machines[n].disk; }
  void upload(std::size_t n, const std::string& bytes) {
    farm_.advance(100);
    farm_.upload(n, "a", bytes);
    farm_.run();
  }
  // Lets two nodes exchange their logs, and parts them again.
  void meet(std::size_t a, std::size_t b) {
    farm_.link(a, b);
    for (int i = 0; i < 5; ++i) farm_.advance(500);
    farm_.cut(a, b);
  }
  std::uint64_t conflicts(std::size_t n) {
    return farm_.machines[n].index->counts(1).open_conflicts;
  }
  const Record& live(std::size_t n, const std::string& path) {
    return farm_.machines[n].index->peek(1, path)->live.value();
  }

  static constexpr std::size_t kNodes = 4;
  ReplicaFarm farm_{kNodes, true};
};

TEST_F(ConcurrentChangeTest, ALoserThatWasOverwrittenTwiceIsNoConflict) {
  upload(0, "first");
  meet(0, 1);
  upload(2, "rival");
  meet(0, 2);
  ASSERT_EQ(conflicts(0), 1u);
  upload(1, "second");
  upload(1, "third");
  meet(0, 1);
  EXPECT_EQ(conflicts(1), 1u) << "only the rival";
}

TEST_F(ConcurrentChangeTest, ALoserThatAnotherLoserHasOverwrittenIsNoConflict) {
  upload(0, "first");
  meet(0, 1);
  upload(1, "second");
  upload(2, "winner");
  meet(2, 3);
  meet(0, 2);
  meet(1, 3);
  farm_.held = [](const ReplicaFarm::Packet& p) { return p.to == 0 && p.is<Entries>(); };
  meet(0, 3);
  EXPECT_EQ(conflicts(3), 1u) << "only the second";
}

TEST_F(ConcurrentChangeTest, AChownSurvivesALaterChmod) {
  for (std::size_t n : {0u, 1u}) {
    disk(n).owned_by(33);
    farm_.machines[n].folder->configure({});
    farm_.feed(n, DiskOpened{1, farm_.machines[n].folder->traits()});
  }
  upload(0, "bytes");
  meet(0, 1);
  disk(0).app_chown("a", 1000);
  farm_.observe(0, "a", true);
  const Bytes owner = live(0, "a").content.metadata;
  farm_.advance(100);
  disk(1).app_chmod("a", 0600);
  farm_.observe(1, "a", true);
  meet(0, 1);
  EXPECT_EQ(live(1, "a").content.metadata, owner);
  EXPECT_EQ(live(1, "a").content.mode, 0600u);
}

TEST_F(ConcurrentChangeTest, ALateReadBelowAFileDoesNotRemoveTheFile) {
  disk(0).app_make_directory("a");
  disk(0).app_write("a/b", "below");
  const Observed late = farm_.begin_read(0, "a/b");
  disk(0).app_remove("a/b");
  disk(0).app_remove("a");
  upload(0, "a file");
  farm_.feed(0, late);
  farm_.run();
  EXPECT_EQ(farm_.shown(0, "a"), "a file");
  EXPECT_EQ(live(0, "a").content.kind, Kind::file);
  EXPECT_EQ(live(0, "a/b").content.kind, Kind::deleted);
  EXPECT_EQ(farm_.machines[0].index->counts(1).open_conflicts, 0u);
}

TEST_F(ConcurrentChangeTest, ADirectoryMadeAgainForAnUploadFollowsItsTombstone) {
  disk(0).app_make_directory("d");
  farm_.observe(0, "d");
  disk(0).app_remove("d");
  farm_.observe(0, "d");
  disk(0).app_make_directory("d");
  farm_.upload(0, "d/a", "seen before its directory");
  EXPECT_EQ(live(0, "d").content.kind, Kind::directory);
  EXPECT_EQ(live(0, "d").cause, Cause::edit);
}

TEST_F(ConcurrentChangeTest, ALoserThatWasRemovedBeforeADirectoryCameIsNoConflict) {
  upload(1, "removed soon");
  farm_.advance(100);
  disk(0).app_make_directory("a");
  farm_.observe(0, "a");
  farm_.machines[1].blind = true;
  disk(1).app_remove("a");
  farm_.upload(0, "a/b", "below");
  farm_.link(0, 1);
  farm_.run();
  farm_.machines[1].blind = false;
  for (int i = 0; i < 10; ++i) farm_.advance(1000);
  EXPECT_EQ(farm_.shown(1, "a/b"), "below");
  EXPECT_EQ(conflicts(1), 0u);
}

TEST_F(ConcurrentChangeTest, AChmodThatLosesDuringAnApplyKeepsNoBytes) {
  farm_.link(0, 1);
  upload(0, "old");
  const std::string kept = ".syncline/versions/" + to_hex(live(1, "a").content.hash);
  disk(1).before_each([&](const MemoryFileSystem::Access& access) {
    if (access.operation == "exchange" && disk(1).app_read("a") == "old")
      disk(1).app_chmod("a", 0600);
  });
  upload(0, "new");
  for (int i = 0; i < 30; ++i) farm_.advance(10'000);
  EXPECT_EQ(farm_.shown(1, "a"), "new");
  EXPECT_EQ(disk(1).app_stat("a")->mode, 0600u);
  EXPECT_FALSE(disk(1).app_stat(kept));
}

TEST_F(ConcurrentChangeTest, AReplacingClusterValueIsNotConcurrentWithTheOldValue) {
  const auto put = [&](std::size_t n, const Bytes& value) {
    farm_.machines[n].replica->put_value("settings/x", value, farm_.now());
    meet(0, 1);
    return farm_.machines[n].index->get(kClusterFolder, "settings/x")->live.value();
  };
  const Record first = put(0, "first");
  EXPECT_TRUE(put(1, "second").context.covers(first.dot));
}

// The winner's only copy goes with the power.
TEST_F(ConcurrentChangeTest, ALoserReplacesAWinnerWhoseBytesAreLost) {
  upload(0, "original");
  for (std::size_t n = 1; n < kNodes; ++n) meet(0, n);
  farm_.machines[1].kv->make_durable();
  const MemoryTree synced = disk(1).image();
  upload(0, "loser");
  upload(1, std::string(300'000, 'x'));
  farm_.held = [](const ReplicaFarm::Packet& packet) { return packet.is<Piece>(); };
  for (std::size_t n : {0u, 2u, 3u}) meet(1, n);
  farm_.held = nullptr;
  farm_.restart_after_power_loss(1);
  disk(1).become(synced);
  farm_.feed(1, ScanFinished{1});
  farm_.link_all();
  for (int i = 0; i < 60; ++i) farm_.advance(1000);
  for (std::size_t n = 0; n < kNodes; ++n) {
    EXPECT_EQ(farm_.shown(n, "a"), "loser") << n;
    EXPECT_EQ(conflicts(n), 0u) << n;
  }
}

TEST_F(ConcurrentChangeTest, AFullDiskIsLeftAloneOnceNothingWaitsForSpace) {
  farm_.link(0, 1);
  disk(1).space_left(10'000);
  upload(0, std::string(300'000, 'x'));
  farm_.advance(1000);
  disk(0).app_remove("a");
  farm_.observe(0, "a");
  for (int i = 0; i < 10; ++i) farm_.advance(10'000);
  const std::uint64_t operations = disk(1).operations();
  for (int i = 0; i < 10; ++i) farm_.advance(10'000);
  EXPECT_EQ(disk(1).operations(), operations);
}

// Nobody knows when the file was removed, and the writer's clock is behind.
TEST_F(ConcurrentChangeTest, AnOrphanedWriteBeatsARemovalThatAScanHasFound) {
  disk(1).without_leases();
  upload(0, "first");
  meet(0, 1);
  const auto writer = disk(1).app_open("a", false);
  farm_.machines[0].ahead_ms = 20'000;
  upload(0, "second");
  meet(0, 1);
  ASSERT_EQ(farm_.shown(1, "a"), "second");
  writer->append(", and more");
  writer->close();
  for (const OrphanedWrite& write : farm_.machines[1].folder->settle_retired(true))
    farm_.feed(1, OrphanedWriteFound{1, write});
  farm_.restart(0);
  disk(0).app_remove("a");
  farm_.observe(0, "a");
  farm_.feed(0, ScanFinished{1});
  meet(0, 1);
  for (std::size_t n : {0u, 1u}) EXPECT_EQ(farm_.shown(n, "a"), "first, and more") << "node " << n;
}

// Node 0 is reverted with its memory and uses a dot again. Its chmod takes that dot out of its log,
// and the acknowledgement of node 2 verifies the rest.
TEST_F(ConcurrentChangeTest, AForgottenUploadIsListedEvenIfItsReusedDotHasLeftTheLog) {
  ReplicaFarm::Machine& m = farm_.machines[0];
  std::optional<ReplicaOptions> memory;
  farm_.configure = [&](std::size_t, ReplicaOptions& options) {
    if (!memory) memory = options;
    options = *memory;
    options.actor_seq = m.index->vector().get(options.actor);
  };
  farm_.restart(0);
  farm_.feed(0, ScanFinished{1});
  farm_.upload(0, "first", "begins the log");
  auto snapshot = m.kv->copy();
  upload(0, "forgotten");
  meet(0, 1);

  m.replica.reset();
  m.index = *Index::open(*snapshot);
  m.kv = std::move(snapshot);
  disk(0).app_remove("a");
  farm_.restart(0);
  farm_.configure = nullptr;
  farm_.feed(0, ScanFinished{1});
  upload(0, "twin");
  disk(0).app_chmod("a", 0600);
  farm_.observe(0, "a", true);
  meet(0, 2);
  meet(0, 1);
  EXPECT_TRUE(m.starts_anew);
  EXPECT_EQ(conflicts(0), 1u);
}

}  // namespace
}  // namespace syncline::testing::concurrent_change_cases
