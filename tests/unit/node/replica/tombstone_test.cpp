// Tombstones are collected, and still nothing that was deleted comes back.
#include "tests/unit/node/replica/farm.h"

namespace syncline::tombstone_cases {
namespace {

class Tombstones : public ::testing::Test {
 protected:
  explicit Tombstones(FolderMode last = FolderMode::send_receive) : farm_(3, true, {{2, last}}) {
    for (std::size_t n = 0; n < 3; ++n) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    farm_.upload(0, "stays", "stays");
    disk(0).app_make_directory("d");
    farm_.observe(0, "d");
    farm_.upload(0, "d/gone", "gone");
    pass_seconds(2);
  }

  MemoryFileSystem& disk(std::size_t n) { return *farm_.machines[n].disk; }
  std::uint64_t tombstones(std::size_t n) { return farm_.machines[n].index->counts(1).tombstones; }
  void remove_directory() {
    for (const char* path : {"d/gone", "d"}) {
      disk(1).app_remove(path);
      farm_.observe(1, path);
    }
    pass_seconds(2);
  }
  void pass_seconds(int seconds) {
    for (farm_.run(); seconds > 0; --seconds) farm_.advance(1000);
  }
  void pass_days(int days) {
    for (int hour = 0; hour < days * 24; ++hour) farm_.advance(3'600'000);
  }
  void restart(std::size_t n) {
    farm_.restart(n);
    farm_.feed(n, ScanFinished{1});
    farm_.link(n, (n + 1) % 3);
    farm_.link(n, (n + 2) % 3);
  }
  // Deletes "d", waits until its tombstones are collected, and gives node 2 its earlier disks.
  void go_back_to_an_old_backup(const std::function<void()>& meanwhile = [] {}) {
    auto& machine = farm_.machines[2];
    auto old_disk = machine.disk->copy();
    auto old_kv = machine.kv->copy();
    meanwhile();
    remove_directory();
    pass_days(31);
    ASSERT_EQ(tombstones(0) + tombstones(1), 0u);
    farm_.cut(2, 0);
    farm_.cut(2, 1);
    machine.replica.reset();
    machine.index = *Index::open(*old_kv);
    machine.folder = *Folder::open(*old_disk, HashKey({}), {});
    machine.kv = std::move(old_kv);
    machine.disk = std::move(old_disk);
  }
  void make_conflict(const std::string& path) {
    farm_.upload(0, path, "loses");
    farm_.upload(1, path, "wins");
    pass_seconds(2);
  }
  void drop_conflict(const std::string& path) {
    const Dot loser = farm_.machines[0].index->open_conflicts_of(1, path).at(0).loser.dot;
    EXPECT_TRUE(farm_.machines[0].replica->drop_conflict(1, path, loser, farm_.now()));
    pass_seconds(2);
  }
  std::size_t conflicts(std::size_t n, bool with_resolved) {
    return farm_.machines[n].index->conflicts(1, with_resolved, SIZE_MAX).size();
  }
  void expect_deleted_everywhere() {
    for (std::size_t n = 0; n < 3; ++n) {
      EXPECT_FALSE(disk(n).app_stat("d")) << n;
      EXPECT_EQ(farm_.shown(n, "stays"), "stays") << n;
    }
  }

  testing::ReplicaFarm farm_;
};

TEST_F(Tombstones, ExpireAfterThirtyDaysEvenAcrossRestarts) {
  remove_directory();
  pass_days(29);
  EXPECT_EQ(tombstones(0), 2u);
  restart(0);
  pass_days(2);
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(tombstones(n), 0u) << n;
  expect_deleted_everywhere();
  disk(2).app_make_directory("d");
  farm_.observe(2, "d");
  farm_.upload(2, "d/gone", "again");
  farm_.run();
  EXPECT_EQ(farm_.shown(0, "d/gone"), "again");
}

TEST_F(Tombstones, ANodeKnowsWhichDeletionsItMayHaveForgotten) {
  const auto forgotten_before_ms = [&] {
    return farm_.machines[0].replica->deletions_forgotten_before_ms(farm_.now());
  };
  remove_directory();
  const std::uint64_t deleted_ms = farm_.now().wall_ms;
  pass_days(29);
  EXPECT_EQ(forgotten_before_ms(), 0u);
  pass_days(2);
  restart(0);
  ASSERT_EQ(tombstones(0), 0u);
  EXPECT_GT(forgotten_before_ms(), deleted_ms);
  EXPECT_LT(forgotten_before_ms(), deleted_ms + 2 * 24 * 3'600'000);
}

TEST_F(Tombstones, ResolvedConflictsExpireLikeTombstones) {
  make_conflict("open");
  make_conflict("resolved");
  drop_conflict("resolved");
  pass_days(29);
  EXPECT_EQ(conflicts(2, true), 2u);
  pass_days(2);
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(conflicts(n, true), 1u) << n;
  farm_.replace(2);
  restart(2);
  pass_seconds(5);
  EXPECT_EQ(conflicts(2, true), 1u) << "the logs are still whole";
  EXPECT_EQ(conflicts(2, false), 1u);
}

TEST_F(Tombstones, AnOlderBackupLosesTheConflictsThatWereResolvedSince) {
  make_conflict("open");
  make_conflict("resolved");
  go_back_to_an_old_backup([this] { drop_conflict("resolved"); });
  ASSERT_EQ(conflicts(0, true), 1u);
  restart(2);
  pass_seconds(30);
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(conflicts(n, false), 1u) << n;
}

TEST_F(Tombstones, DoNotExpireWhileAMemberIsAway) {
  farm_.cut(2, 0);
  farm_.cut(2, 1);
  remove_directory();
  pass_days(60);
  EXPECT_EQ(tombstones(0), 2u);
  restart(2);
  pass_days(1);
  EXPECT_EQ(tombstones(0), 0u);
  expect_deleted_everywhere();
}

TEST_F(Tombstones, AnOlderBackupLosesFilesThatWereDeletedSince) {
  go_back_to_an_old_backup();
  // The backup catches up, and the others restart before they have read its logs.
  farm_.held = [](const auto& packet) { return packet.to == 2 && packet.template is<Need>(); };
  restart(2);
  pass_seconds(5);
  ASSERT_EQ(farm_.shown(2, "d/gone"), "gone");
  farm_.held = nullptr;
  restart(0);
  restart(1);
  pass_seconds(30);
  expect_deleted_everywhere();
}

TEST_F(Tombstones, ABootScriptOnAnOlderBackupBringsNothingBack) {
  go_back_to_an_old_backup();
  for (std::size_t n = 0; n < 3; ++n) farm_.restart(n);
  for (const char* path : {"d", "d/gone", "stays"}) {
    disk(2).app_chmod(path, 0700);
    farm_.observe(2, path);
  }
  for (std::size_t n = 0; n < 3; ++n) farm_.feed(n, ScanFinished{1});
  farm_.link_all();
  pass_seconds(30);
  expect_deleted_everywhere();
  for (std::size_t n = 0; n < 3; ++n) {
    EXPECT_EQ(disk(n).app_stat("stays")->mode, 0700u) << n;
    EXPECT_EQ(farm_.machines[n].index->counts(1).open_conflicts, 0u) << n;
  }
}

// A log leaves out a version that a chmod has replaced, so the chmod comes to an unknown path.
TEST_F(Tombstones, ANewIndexAcceptsTheChmodOfAnOldFile) {
  pass_days(31);
  disk(1).app_chmod("stays", 0600);
  farm_.observe(1, "stays");
  pass_seconds(2);
  auto& machine = farm_.machines[2];
  farm_.cut(2, 0);
  farm_.cut(2, 1);
  machine.replica.reset();
  machine.index.reset();
  machine.kv = make_memory_kv();
  machine.index = *Index::open(*machine.kv);
  disk(2).app_remove("stays");
  restart(2);
  pass_seconds(30);
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(farm_.shown(n, "stays"), "stays") << n;
}

// Nodes collect at different times. A node that still has the tombstone must not differ for ever.
TEST_F(Tombstones, ARemainingTombstoneStillBeatsAnOldCopyEverywhere) {
  Record copy = *farm_.machines[0].index->get(1, "d/gone")->live;
  farm_.cut(2, 0);
  farm_.cut(2, 1);
  remove_directory();
  pass_days(31);
  farm_.link(2, 0);  // without the other link it does not sweep
  pass_days(1);
  ASSERT_EQ(tombstones(0), 0u);
  ASSERT_EQ(tombstones(2), 2u);
  farm_.link(2, 1);
  copy.content = {.kind = Kind::symlink, .target = "old"};
  farm_.feed(0, Received{farm_.node(1), encode(farm_.log_of(1, {copy}))});
  pass_seconds(30);
  expect_deleted_everywhere();
}

TEST_F(Tombstones, AFalseGcWatermarkIsNotPassedOn) {
  Hello hello{.name = "n1", .wall_ms = farm_.now().wall_ms, .actor = {}, .vector = {}};
  hello.gc_watermark.raise(ActorId{{99}}, 1000);
  farm_.feed(0, Received{farm_.node(1), encode(hello)});
  farm_.cut(0, 2);
  farm_.packets.clear();
  farm_.link(0, 2);
  EXPECT_EQ(std::get<Hello>(*decode(farm_.packets.front().message)).gc_watermark, VersionVector{});
}

TEST_F(Tombstones, AFalseGcWatermarkCollectsNoRecentTombstone) {
  remove_directory();
  Hello hello{.name = "n1", .wall_ms = farm_.now().wall_ms, .actor = {}, .vector = {}};
  hello.gc_watermark = farm_.machines[0].index->vector();
  farm_.feed(0, Received{farm_.node(1), encode(hello)});
  pass_days(1);
  EXPECT_EQ(tombstones(0), 2u);
}

TEST_F(Tombstones, ExpireEvenIfNoNodeLivesForAWeek) {
  auto pass = [this, next = std::size_t{0}](int days) mutable {
    for (; days > 0; days -= 2, next = (next + 1) % 3) {
      farm_.replace(next);
      farm_.feed(next, ScanFinished{1});
      farm_.link(next, (next + 1) % 3);
      farm_.link(next, (next + 2) % 3);
      pass_seconds(5);
      pass_days(2);
    }
  };
  remove_directory();
  pass(28);
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(tombstones(n), 2u) << n;
  pass(4);
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(tombstones(n), 0u) << n;
  expect_deleted_everywhere();
  disk(1).app_remove("stays");
  farm_.observe(1, "stays");
  // only one snapshot is passed on, so there may be two in a row
  pass_seconds(2);
  pass(62);
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(tombstones(n), 0u) << n;
}

TEST_F(Tombstones, ExpireForForgottenMembersButNotForOtherClusterValues) {
  const std::string member = member_path(farm_.node(7));
  for (const std::string& path : {member, std::string("later/value")}) {
    farm_.machines[0].replica->put_value(path, "value", farm_.now());
    farm_.machines[0].replica->put_value(path, std::nullopt, farm_.now());
  }
  pass_seconds(2);
  pass_days(31);
  EXPECT_FALSE(farm_.machines[1].index->get(kClusterFolder, member));
  EXPECT_TRUE(farm_.machines[1].index->get(kClusterFolder, "later/value"));
}

struct SendOnlyTombstones : Tombstones {
  SendOnlyTombstones() : Tombstones(FolderMode::send_only) {}
};

TEST_F(SendOnlyTombstones, ARepeatedTombstoneDeletesNothingOnTheSendOnlyNode) {
  farm_.upload(2, "own", "own");
  farm_.run();
  Record copy = *farm_.machines[0].index->get(1, "own")->live;
  disk(0).app_remove("own");
  farm_.observe(0, "own");
  pass_seconds(2);
  pass_days(31);
  farm_.feed(2, Received{farm_.node(1), encode(farm_.log_of(1, {copy}))});
  pass_seconds(30);
  EXPECT_EQ(farm_.shown(2, "own"), "own");
  EXPECT_FALSE(disk(0).app_stat("own"));
}

}  // namespace
}  // namespace syncline::tombstone_cases
