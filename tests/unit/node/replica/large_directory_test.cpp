// Work on all paths of a directory is divided into slices, and has the result of a single step.
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::large_directory_cases {
namespace {

class LargeDirectoryTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kSlice = 4, kFiles = 60;

  LargeDirectoryTest() {
    farm_.configure = [](std::size_t, ReplicaOptions& options) {
      options.queues.removed_at_once = kSlice;
    };
    for (std::size_t n : {0u, 1u}) {
      farm_.restart(n);
      farm_.feed(n, ScanFinished{1});
    }
    farm_.link_all();
  }
  MemoryFileSystem& disk(std::size_t n) { return *farm_.machines[n].disk; }
  Replica& replica(std::size_t n) { return *farm_.machines[n].replica; }
  IndexCounts counts(std::size_t n) { return farm_.machines[n].index->counts(1); }
  Kind kind_of(const std::string& path) {
    return farm_.machines[0].index->get(1, path)->live->content.kind;
  }
  void settle() {
    for (int i = 0; i < 100; ++i) farm_.advance(100);
  }
  void make_directory(const std::string& path) {
    disk(0).app_make_directory(paths_.emplace_back(path));
    farm_.observe(0, path);
  }
  // Fills `top` with subdirectories of ten files each, on both nodes.
  void fill(const std::string& top) {
    make_directory(top);
    for (std::size_t n = 0; n < kFiles; ++n) {
      const std::string directory = top + "/" + std::to_string(n / 10);
      if (n % 10 == 0) make_directory(directory);
      farm_.upload(0, paths_.emplace_back(directory + "/" + std::to_string(n % 10)), "old");
    }
    settle();
    ASSERT_EQ(farm_.shown(1, top + "/5/9"), "old");
  }
  void remove_from_disk() {
    for (auto path = paths_.rbegin(); path != paths_.rend(); ++path) disk(0).app_remove(*path);
  }
  // Hands one of the results that a slow node 1 holds back to its replica.
  void finish_job(const std::deque<FileDone>::iterator& job) {
    const FileDone done = std::move(*job);
    farm_.machines[1].done.erase(job);
    farm_.feed(1, done);
  }
  static bool has_found_entries(const FileDone& done) {
    const auto* result = std::get_if<ApplyResult>(&done.outcome);
    return result && result->outcome == ApplyResult::Outcome::not_empty;
  }
  // Ticks until `top` is no directory any more, and checks each slice.
  void expect_slices(const std::string& top) {
    for (int ticks = 0; kind_of(top) == Kind::directory; ++ticks) {
      ASSERT_LT(ticks, 200);
      const std::uint64_t before = counts(0).tombstones;
      farm_.advance(1);
      ASSERT_LE(counts(0).tombstones, before + kSlice + 1);
      for (const std::string& path : paths_) {
        if (path == top || kind_of(path) == Kind::deleted) continue;
        ASSERT_EQ(kind_of(std::string(parent_path(path))), Kind::directory) << path;
      }
    }
    for (const std::string& path : paths_) {
      if (path == top) continue;
      EXPECT_EQ(kind_of(path), Kind::deleted) << path;
    }
  }

  ReplicaFarm farm_{2, true};
  std::vector<std::string> paths_;  // parents first
};

TEST_F(LargeDirectoryTest, GoesInSlicesAndItselfLast) {
  fill("d");
  remove_from_disk();
  farm_.observe(0, "d");
  EXPECT_LE(counts(0).tombstones, 2 * kSlice);
  expect_slices("d");
  settle();
  EXPECT_FALSE(disk(1).app_stat("d"));
  EXPECT_TRUE(replica(0).idle());
}

TEST_F(LargeDirectoryTest, APeerThatWasAwayGetsTheDeletionsInSlices) {
  make_directory("d");
  for (int n = 0; n < 600; ++n) farm_.upload(0, paths_.emplace_back("d/" + std::to_string(n)), "");
  settle();
  farm_.cut(0, 1);
  remove_from_disk();
  farm_.observe(0, "d");
  while (kind_of("d") == Kind::directory) farm_.advance(1);
  std::size_t most = 0;
  farm_.held = [&](const ReplicaFarm::Packet& packet) {
    if (packet.is<Entries>())
      most = std::max(most, std::get<Entries>(*decode(packet.message)).items.size());
    return false;
  };
  farm_.link(0, 1);
  settle();
  EXPECT_EQ(most, 256u);
  EXPECT_FALSE(disk(1).app_stat("d"));
}

// Each attempt would hold up all deletions below it.
TEST_F(LargeDirectoryTest, APeerDoesNotKeepTryingItWhileItsFilesAreGoing) {
  make_directory("d");
  for (int n = 0; n < 12'000; ++n)  // as many as three attempts would hold up
    farm_.upload(0, paths_.emplace_back("d/" + std::to_string(n)), "");
  settle();
  farm_.cut(0, 1);
  remove_from_disk();
  farm_.observe(0, "d");
  while (kind_of("d") == Kind::directory) farm_.advance(1);
  ReplicaFarm::Machine& peer = farm_.machines[1];
  peer.slow = true;
  farm_.link(0, 1);
  std::size_t attempts = 0;
  for (int round = 0; round < 200 && disk(1).app_stat("d"); ++round) {
    farm_.advance(20);
    for (int jobs = 0; jobs < 256 && !peer.done.empty(); ++jobs) {
      attempts += has_found_entries(peer.done.front());
      finish_job(peer.done.begin());
    }
  }
  EXPECT_FALSE(disk(1).app_stat("d"));
  EXPECT_LE(attempts, 1u);
}

// The deletion of a directory can get a task while those of its files still wait in the backlog.
TEST_F(LargeDirectoryTest, APeerThatIsBehindReportsNoUnsyncedFiles) {
  make_directory("d");
  for (int n = 0; n < 12'000; ++n)  // enough to keep the backlog from reaching "z"
    farm_.upload(0, paths_.emplace_back("d/" + std::to_string(n)), "");
  disk(0).app_make_directory("z");
  farm_.observe(0, "z");
  farm_.upload(0, "z/1", "");
  settle();
  farm_.cut(0, 1);
  remove_from_disk();
  farm_.observe(0, "d");
  while (kind_of("d") == Kind::directory) farm_.advance(1);
  disk(0).app_remove("z/1");
  farm_.observe(0, "z/1");
  ReplicaFarm::Machine& peer = farm_.machines[1];
  peer.slow = true;
  farm_.link(0, 1);
  for (int round = 0; round < 24; ++round) {
    farm_.advance(20);
    for (int jobs = 0; jobs < 256 && !peer.done.empty(); ++jobs) finish_job(peer.done.begin());
  }
  disk(0).app_remove("z");
  farm_.observe(0, "z");
  std::size_t attempts = 0;
  for (int round = 0; round < 200; ++round) {
    farm_.advance(100);
    const auto attempt = std::ranges::find_if(peer.done, has_found_entries);
    if (attempt == peer.done.end()) continue;
    finish_job(attempt);
    ++attempts;
  }
  ASSERT_GT(attempts, 7u);
  ASSERT_TRUE(disk(1).app_stat("z/1"));
  EXPECT_TRUE(replica(1).problems().empty());
  peer.slow = false;
  settle();
  EXPECT_FALSE(disk(1).app_stat("z"));
}

// The index orders such paths by their hashes.
TEST_F(LargeDirectoryTest, GoesChildrenFirstBelowAVeryLongPath) {
  std::string path = "d";
  for (int level = 0; level < 2; ++level, path += "/" + std::string(240, 'n')) make_directory(path);
  fill(path);
  remove_from_disk();
  farm_.observe(0, "d");
  EXPECT_LE(counts(0).tombstones, 2 * kSlice);
  expect_slices("d");
  settle();
  EXPECT_FALSE(disk(1).app_stat("d"));
}

TEST_F(LargeDirectoryTest, ItsAccessRulesOutliveTheFilesThatTheyProtect) {
  fill("d");
  for (const char* rule : {"d/.htaccess", "d/2/web.config"})
    farm_.upload(0, paths_.emplace_back(rule), "deny");
  settle();
  remove_from_disk();
  farm_.observe(0, "d");
  settle();
  const auto order_of = [&](const std::string& path) {
    EXPECT_EQ(kind_of(path), Kind::deleted) << path;
    return farm_.machines[0].index->get(1, path)->live->dot.seq;
  };
  EXPECT_EQ(order_of("d/.htaccess") + 1, order_of("d"));
  EXPECT_EQ(order_of("d/2/web.config") + 1, order_of("d/2"));
}

TEST_F(LargeDirectoryTest, AFileInItsPlaceFollowsTheLastSlice) {
  fill("d");
  remove_from_disk();
  farm_.upload(0, "d", "a file now");
  EXPECT_EQ(kind_of("d"), Kind::directory);
  expect_slices("d");
  settle();
  EXPECT_EQ(farm_.shown(1, "d"), "a file now");
  EXPECT_EQ(counts(1).open_conflicts, 0u);
}

TEST_F(LargeDirectoryTest, SmallDirectoriesThatGoAtOnceShareTheSlices) {
  std::vector<Observed> results;
  for (const std::string top : {"a", "b", "c", "d", "e", "f", "g", "h"}) {
    make_directory(top);
    for (const char* name : {"/1", "/2", "/3"})
      farm_.upload(0, paths_.emplace_back(top + name), "x");
  }
  settle();
  remove_from_disk();
  for (const std::string& path : paths_) {
    if (parent_path(path).empty()) results.push_back(farm_.begin_read(0, path));
  }
  for (const Observed& result : results) (void)replica(0).step(result, farm_.now(), true);
  EXPECT_LE(counts(0).tombstones, 2 * kSlice);
  settle();
  EXPECT_EQ(counts(0).tombstones, paths_.size());
}

TEST_F(LargeDirectoryTest, AWriteElsewhereAfterTheFirstSliceWins) {
  fill("d");
  farm_.cut(0, 1);
  remove_from_disk();
  farm_.observe(0, "d");
  ASSERT_EQ(kind_of("d/5/9"), Kind::file);
  farm_.now_ms += 100;
  farm_.upload(1, "d/5/9", "later");
  settle();
  ASSERT_EQ(kind_of("d/5/9"), Kind::deleted);
  farm_.link(0, 1);
  settle();
  for (std::size_t n : {0u, 1u}) {
    EXPECT_EQ(farm_.shown(n, "d/5/9"), "later");
    EXPECT_EQ(counts(n).files, 1u);
  }
}

TEST_F(LargeDirectoryTest, AnUploadIntoItDuringTheSlicesStays) {
  fill("d");
  remove_from_disk();
  farm_.observe(0, "d");
  farm_.upload(1, "d/5/new", "new");
  settle();
  for (std::size_t n : {0u, 1u}) {
    EXPECT_EQ(farm_.shown(n, "d/5/new"), "new");
    EXPECT_EQ(counts(n).files, 1u);
  }
}

TEST_F(LargeDirectoryTest, WaitsAndBarriersCoverTheLastSlice) {
  fill("d");
  remove_from_disk();
  farm_.feed(0, PathsChanged{1, {{WatchEvent::Kind::vanished, "d", {}, true, false, {}}}});
  while (!farm_.machines[0].reads.empty()) farm_.read_once(0);
  ASSERT_GT(counts(0).tombstones, 0u);
  const core::PathTable& table = *replica(0).path_table(1);
  EXPECT_FALSE(table.has_read_everything(UINT64_MAX, "d/5"));
  const WaitGoal goal{.catches_up = true, .whole_folder = true};
  const auto wait = replica(0).start_wait(1, "", goal, farm_.now());
  ASSERT_TRUE(wait);
  for (int ticks = 0; !replica(0).wait_state(*wait).over; ++ticks) {
    ASSERT_LT(ticks, 1000);
    // The watcher's change, which barriers wait for, ends with the read.
    ASSERT_TRUE(kind_of("d") == Kind::deleted || table.read_at("d"));
    farm_.advance(10);
  }
  EXPECT_TRUE(replica(0).wait_state(*wait).done);
  EXPECT_FALSE(disk(1).app_stat("d"));
}

TEST_F(LargeDirectoryTest, ADrainCoversTheLastSlice) {
  fill("d");
  remove_from_disk();
  ASSERT_TRUE(replica(0).drain(farm_.now()));
  farm_.observe(0, "d");
  farm_.now_ms += 60'000;  // the load balancer has had its time
  for (int ticks = 0; replica(0).drain_view().phase != DrainView::Phase::drained; ++ticks) {
    ASSERT_LT(ticks, 1000);
    farm_.advance(10);
  }
  EXPECT_EQ(counts(1).files, 0u);
}

TEST_F(LargeDirectoryTest, ScansPauseUntilTheLastSlice) {
  fill("d");
  remove_from_disk();
  farm_.observe(0, "d");
  EXPECT_GE(replica(0).path_table(1)->scan_backlog(), QueueLimits{}.scan_backlog);
  settle();
  EXPECT_EQ(replica(0).path_table(1)->scan_backlog(), 0u);
}

TEST_F(LargeDirectoryTest, ALaggingPeerSlowsTheSlicesButDoesNotStopThem) {
  constexpr std::size_t kMany = 600;
  make_directory("d");
  for (std::size_t n = 0; n < kMany; ++n)
    farm_.upload(0, paths_.emplace_back("d/" + std::to_string(n)), "");
  settle();
  farm_.held = [](const ReplicaFarm::Packet& packet) { return packet.to == 1; };
  remove_from_disk();
  farm_.observe(0, "d");
  for (std::size_t ticks = 0; ticks < 2 * kMany / kSlice; ++ticks) farm_.advance(1);
  EXPECT_GT(counts(0).files, 0u);
  settle();
  EXPECT_EQ(kind_of("d"), Kind::deleted);
}

TEST_F(LargeDirectoryTest, TheScanAfterACrashBetweenSlicesRemovesTheRest) {
  fill("d");
  remove_from_disk();
  farm_.observe(0, "d");
  farm_.advance(1);
  farm_.restart(0);
  ASSERT_GT(counts(0).files, 0u);
  ASSERT_LT(counts(0).files, kFiles);
  farm_.link(0, 1);
  farm_.observe(0, "d");
  settle();
  farm_.feed(0, ScanFinished{1});
  settle();
  for (std::size_t n : {0u, 1u}) {
    EXPECT_FALSE(disk(n).app_stat("d"));
    EXPECT_EQ(counts(n).open_conflicts, 0u);
  }
}

// The peer has applied many deletions, and its watcher is about to report them.
class AppliedDeletionsTest : public LargeDirectoryTest {
 protected:
  AppliedDeletionsTest() {
    for (int n = 0; n < 300; ++n) farm_.upload(0, paths_.emplace_back(std::to_string(n)), "");
    settle();
    remove_from_disk();
    for (const std::string& path : paths_) {
      farm_.observe(0, path);
      report(WatchEvent::Kind::vanished, path);
    }
    settle();
  }
  void report(WatchEvent::Kind kind, const std::string& path) {
    WatchEvent& event = changed_.events.emplace_back();
    event.kind = kind;
    event.path = path;
  }

  PathsChanged changed_{1, {}};
};

TEST_F(AppliedDeletionsTest, NeedNoReads) {
  farm_.feed(1, changed_);
  EXPECT_EQ(farm_.machines[1].reads.size(), QueueLimits{}.burst_reads);  // those before the burst
  settle();
  EXPECT_FALSE(replica(1).path_table(1)->has_waiting_reads());
  EXPECT_FALSE(replica(1).path_table(1)->is_reading());
}

TEST_F(AppliedDeletionsTest, HideNoChangeOfTheApplication) {
  farm_.upload(0, "removed", "");
  settle();
  disk(1).app_remove("removed");
  report(WatchEvent::Kind::vanished, "removed");
  disk(1).app_write(paths_.back(), "again");
  report(WatchEvent::Kind::arrived, paths_.back());
  farm_.feed(1, changed_);
  settle();
  EXPECT_FALSE(disk(0).app_stat("removed"));
  EXPECT_EQ(farm_.shown(0, paths_.back()), "again");
}

TEST_F(AppliedDeletionsTest, HideNoFileWhoseEventHasOvertakenTheirs) {
  disk(1).app_write(paths_.back(), "again");
  changed_.events.back().kind = WatchEvent::Kind::arrived;
  report(WatchEvent::Kind::vanished, paths_.back());
  farm_.feed(1, changed_);
  settle();
  EXPECT_EQ(farm_.shown(0, paths_.back()), "again");
}

// On the peer, many deletions wait for one sync. Its jobs never end.
class ManyWaitingTasksTest : public LargeDirectoryTest {
 protected:
  static constexpr std::size_t kTasks = 1500;

  ManyWaitingTasksTest() {
    farm_.configure = [](std::size_t, ReplicaOptions& options) {
      options.folders[1].durability = DurabilityMode::strict;
    };
    farm_.restart(1);
    farm_.feed(1, ScanFinished{1});
    farm_.link_all();
    disk(0).app_make_directory("private");
    farm_.observe(0, "private");
    for (std::size_t n = 0; n < kTasks; ++n)
      farm_.upload(0, paths_.emplace_back(std::to_string(n)), "");
    settle();
    peer().never_syncs = peer().stalls = true;
    remove_from_disk();
    for (const std::string& path : paths_) farm_.observe(0, path);
    settle();
  }
  ReplicaFarm::Machine& peer() { return farm_.machines[1]; }
  void sync() {
    peer().kv->make_durable();
    farm_.feed(1, Durable{peer().kv->durable()});
  }
};

TEST_F(ManyWaitingTasksTest, BeginTheirJobsInSlices) {
  ASSERT_TRUE(peer().stalled_applies.empty());
  sync();
  EXPECT_GT(peer().stalled_applies.size(), 0u);
  EXPECT_LE(peer().stalled_applies.size(), kTasks / 2);
  EXPECT_LE(replica(1).next_tick_ms(), farm_.now_ms + 1);
  for (int ticks = 0; ticks < 6; ++ticks) farm_.advance(1);
  EXPECT_EQ(peer().stalled_applies.size(), kTasks);
}

TEST_F(ManyWaitingTasksTest, ANewFileStaysBehindTheChmodOfItsDirectory) {
  disk(0).app_chmod("private", 02755);  // a mode that closes it would hold the file back altogether
  farm_.observe(0, "private");
  settle();
  sync();
  farm_.upload(0, "private/new", "secret");
  for (int ticks = 0; ticks < 10; ++ticks) farm_.advance(1);
  sync();
  ASSERT_EQ(peer().stalled_applies.size(), kTasks + 2);
  EXPECT_EQ(std::get<ApplyJob>(peer().stalled_applies.back().work).request.path, "private/new");
}

class ManyLocalChangesTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kFiles = 700;

  ManyLocalChangesTest() {
    farm_.feed(0, ScanFinished{1});
    for (std::size_t n = 0; n < kFiles; ++n) farm_.upload(0, std::to_string(n), "");
  }
  std::uint64_t unpublished() { return farm_.machines[0].index->counts(1).unpublished; }
  void expect_to_end_in_slices() {
    EXPECT_GT(unpublished(), 0u);
    EXPECT_LT(unpublished(), kFiles);
    EXPECT_FALSE(farm_.machines[0].replica->idle());
    for (int i = 0; i < 10; ++i) farm_.advance(200);
    EXPECT_EQ(unpublished(), 0u);
  }

  ReplicaFarm farm_{1, false, {{0, FolderMode::receive_only}}};
};

TEST_F(ManyLocalChangesTest, AreRevertedInSlices) {
  EXPECT_TRUE(farm_.machines[0].replica->revert(1, "", farm_.now()));
  expect_to_end_in_slices();
  EXPECT_FALSE(farm_.machines[0].disk->app_stat("699"));
}

TEST_F(ManyLocalChangesTest, ArePublishedInSlicesOnceTheFolderSends) {
  farm_.configure = [](std::size_t, ReplicaOptions& options) {
    options.folders[1].mode = FolderMode::send_receive;
  };
  farm_.restart(0);
  farm_.feed(0, ScanFinished{1});
  expect_to_end_in_slices();
  EXPECT_EQ(farm_.machines[0].index->counts(1).files, kFiles);
}

}  // namespace
}  // namespace syncline::testing::large_directory_cases
