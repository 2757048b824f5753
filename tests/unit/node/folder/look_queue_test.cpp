// A worker has looked, and the application moves on before the finding reaches the index.
#include "node/folder/look_queue.h"

#include <gtest/gtest.h>

#include <map>

#include "protocol/content_hash.h"
#include "storage/folder/marker.h"
#include "tests/memory_disk/file_system_memory.h"

namespace syncline::look_queue_cases {
namespace {

using EventKind = WatchEvent::Kind;

// Does a task's work at once, and leaves it to the test when the task ends.
struct ManualScheduler final : WorkScheduler {
  Clock::time_point now() const override { return time; }
  Timer add_timer(std::function<void()>) override { return 0; }
  void set_timer(Timer, Clock::time_point) override {}
  void next_turn(std::function<void()>) override { ADD_FAILURE(); }
  void submit(std::string strand, Priority priority, std::shared_ptr<Task> task) override {
    task->work();
    priorities[strand] = priority;
    tasks[strand].push_back(std::move(task));
  }
  Clock::time_point time;
  std::map<std::string, std::vector<std::shared_ptr<Task>>> tasks;
  std::map<std::string, Priority> priorities;  // of the last task in each strand
};

class LookQueueTest : public ::testing::Test {
 protected:
  LookQueueTest() {
    EXPECT_TRUE(create_marker(*disk_, {}));
    context_.options.looks_as_of = [] { return std::uint64_t{0}; };
    context_.options.slot->put(
        std::make_shared<OpenFolder>(OpenFolder{disk_, *Folder::open(*disk_, key_, {})}));
    disk_->app_make_directory("d");
    disk_->app_write("d/f", "bytes");
  }
  void look(const std::string& path, const std::string& moved_from = "") {
    Look look;
    look.path = path;
    look.moved_from = moved_from;
    looks_.start(look, LookQueue::Cause::scan);
  }
  void hear(EventKind kind, const std::string& path, const std::string& from = "") {
    looks_.add_event({kind, path, from, true, kind == EventKind::moved, {}});
    scheduler_.time += std::chrono::seconds(1);
    looks_.pump();
  }
  // Ends the looks at `path`, and returns the last thing that the replica was told of it.
  const Observation& finish(const std::string& path) {
    for (const auto& task : std::exchange(scheduler_.tasks[path], {})) task->done();
    return told_.at(path);
  }

  const HashKey key_{Key32{}};
  const std::shared_ptr<MemoryFileSystem> disk_ =
      std::make_shared<MemoryFileSystem>([] { return std::int64_t{1'700'000'000'000'000'000}; });
  const std::unique_ptr<Kv> kv_ = make_memory_kv();
  const std::unique_ptr<Index> index_ = *Index::open(*kv_);
  ManualScheduler scheduler_;
  std::map<std::string, Observation> told_;
  FolderContext context_{{}, scheduler_, *index_, *kv_, [this](Event event) {
                           const Observation& seen = std::get<Observed>(event).observation;
                           told_[seen.path] = seen;
                         }};
  FolderCondition condition_;
  std::vector<std::string> scans_;  // the subtrees that were asked for
  std::vector<bool> doubts_;        // whether each was news
  bool are_events_waiting_ = false;
  LookQueue looks_{context_,
                   condition_,
                   {[this](auto& top, auto&) { scans_.push_back(top); },
                    [this](bool is_news) { doubts_.push_back(is_news); }, [](auto) {}, [] {}, [] {},
                    [this] { return !are_events_waiting_; }}};
};

TEST_F(LookQueueTest, AScanReportsANewDirectoryBeforeItsFiles) {
  std::vector<Look> found(2);
  found[0].path = "d";
  found[0].directory = true;
  found[1].path = "d/f";
  found[1].file = true;
  looks_.add_scan_looks(found);
  looks_.pump();
  EXPECT_FALSE(looks_.running().contains("d/f"));
  EXPECT_EQ(finish("d").state, Observation::State::present);
  EXPECT_EQ(finish("d/f").state, Observation::State::present);
}

TEST_F(LookQueueTest, ThousandsOfTheReplicasLooksDoNotFillTheWorkersQueue) {
  constexpr std::size_t kFiles = 2000;
  for (std::size_t i = 0; i < 2 * kFiles; ++i) {
    const std::string path = "d/" + std::to_string(i % kFiles);
    if (i < kFiles) disk_->app_write(path, "bytes");
    looks_.add_ordered(path, false);
  }
  std::size_t looks = 0;
  for (; !scheduler_.tasks.empty(); ++looks) {
    ASSERT_LE(looks_.running().size(), 32U);
    const auto strand = scheduler_.tasks.extract(scheduler_.tasks.begin());
    for (const auto& task : strand.mapped()) task->done();
  }
  EXPECT_EQ(told_.size(), kFiles);
  EXPECT_LE(looks, kFiles + 32) << "orders for a path that waits are merged";
}

// The peers are behind with the files in "d".
class PacedLookTest : public LookQueueTest {
 protected:
  PacedLookTest() {
    context_.options.is_paced = [this](const std::string& path) {
      return is_window_full_ && path.starts_with("d/");
    };
  }
  void hear_of_file(EventKind kind, const std::string& path, const std::string& from = "") {
    looks_.add_event({kind, path, from, false, false, {}});
    looks_.pump();
  }
  bool is_window_full_ = true;
};

TEST_F(PacedLookTest, ASessionPassesABurst) {
  disk_->app_write("session", "1");
  hear_of_file(EventKind::closed_write, "d/f");
  hear_of_file(EventKind::closed_write, "session");
  EXPECT_EQ(finish("session").state, Observation::State::present);
  EXPECT_FALSE(looks_.running().contains("d/f"));
  is_window_full_ = false;
  looks_.pump();
  EXPECT_TRUE(finish("d/f").written);
}

TEST_F(PacedLookTest, ARenameWaitsOnlyIfItBringsNewBytes) {
  look("d/f");
  PathEntry entry;
  entry.disk.emplace().state = finish("d/f").disk;
  index_->put(1, "d/f", entry);
  disk_->app_rename("d/f", "d/renamed");
  hear_of_file(EventKind::moved, "d/renamed", "d/f");
  EXPECT_TRUE(looks_.running().contains("d/renamed"));
  disk_->app_write("d/copied", "by rsync");
  hear_of_file(EventKind::moved, "d/copied", "d/.copied.x7Uq2c");
  EXPECT_FALSE(looks_.running().contains("d/copied"));
}

// The replica has ordered a look at each of many photos that the index knows.
class RereadTest : public LookQueueTest {
 protected:
  RereadTest() {
    for (int n = 0; n < 100; ++n) {
      const std::string path = "photo-" + std::to_string(n);
      disk_->app_write(path, std::string(limits::inline_content_bytes + 1, 'x'));
      look(path);
      PathEntry entry;
      entry.disk.emplace().state = finish(path).disk;
      index_->put(1, path, entry);
      looks_.add_ordered(path, false);
    }
  }
};

TEST_F(RereadTest, ASmallFileIsNext) {
  looks_.add_ordered("d/f", false);
  finish("photo-0");
  EXPECT_TRUE(looks_.running().contains("d/f"));
}

TEST_F(RereadTest, ASessionMovesAheadOnceMoreThanItsAttributesIsWanted) {
  look("d/f");
  PathEntry entry;
  entry.disk.emplace().state = finish("d/f").disk;
  index_->put(1, "d/f", entry);
  looks_.add_ordered("d/f", true);
  finish("photo-0");
  ASSERT_FALSE(looks_.running().contains("d/f"));
  looks_.add_ordered("d/f", false);
  finish("photo-1");
  EXPECT_TRUE(looks_.running().contains("d/f"));
}

TEST_F(LookQueueTest, ALaggingPeerSlowsAScanButNeitherStopsItNorDelaysAnUpload) {
  condition_.scan_awaited = false;
  context_.options.unconfirmed_versions = [] { return 100'000U; };
  looks_.pump();
  std::vector<Look> found(1);
  found[0].path = "d/f";
  looks_.add_scan_looks(found);
  disk_->app_write("upload", "bytes");
  looks_.add_event({EventKind::closed_write, "upload", {}, false, false, {}});
  looks_.pump();
  EXPECT_TRUE(looks_.running().contains("upload"));
  EXPECT_FALSE(looks_.running().contains("d/f"));
  scheduler_.time += std::chrono::seconds(1);
  looks_.pump();
  EXPECT_TRUE(looks_.running().contains("d/f"));
}

TEST_F(LookQueueTest, AnAbsenceThatARetryFindsIsNoNews) {
  PathEntry entry;
  entry.disk.emplace().state.content.kind = Kind::file;
  index_->put(1, "gone", entry);
  condition_.doubts_absences = true;
  looks_.add_ordered("gone", false);
  finish("gone");
  hear(EventKind::vanished, "gone");
  finish("gone");
  EXPECT_EQ(doubts_, (std::vector{false, true}));
}

TEST_F(RereadTest, APhotoThatWasWrittenDoesNotWaitWithTheOthers) {
  EXPECT_EQ(scheduler_.priorities.at("photo-0"), Priority::background);
  finish("photo-0");
  looks_.add_event({EventKind::closed_write, "photo-0", {}, false, false, {}});
  looks_.pump();
  EXPECT_EQ(scheduler_.priorities.at("photo-0"), Priority::ordinary);
}

TEST_F(LookQueueTest, ARenamedFileIsReportedWithItsOldPath) {
  disk_->app_rename("d/f", "d/f.1");
  look("d/f.1", "d/f");
  for (const char* path : {"d", "d/f"}) {
    look(path);
    finish(path);
  }
  EXPECT_EQ(finish("d/f.1").vacated, "d/f");
}

TEST_F(LookQueueTest, WhatAScanHasMissedInARenamedDirectoryIsScannedForAfterTheNewName) {
  for (const char* path : {"d/f", "gone"}) {
    PathEntry entry;
    entry.disk.emplace().state.content.kind = Kind::file;
    index_->put(1, path, entry);
    Look missed;
    missed.path = path;
    missed.missing = true;
    looks_.add_scan_looks({missed});
  }
  disk_->app_rename("d", "new");
  hear(EventKind::moved, "new", "d");
  EXPECT_FALSE(looks_.running().contains("d/f"));
  EXPECT_TRUE(looks_.running().contains("gone"));
  ASSERT_GE(scans_.size(), 2U);
  EXPECT_EQ(scans_.front(), "new");
  EXPECT_EQ(scans_.back(), "d");
}

TEST_F(LookQueueTest, ANewFileAtTheOldPathIsNotTakenForDeleted) {
  disk_->app_rename("d/f", "d/f.1");
  look("d/f.1", "d/f");
  disk_->app_write("d/f", "new bytes");
  look("d/f");
  EXPECT_EQ(finish("d/f").state, Observation::State::present);
  EXPECT_EQ(finish("d/f.1").vacated, "");
}

TEST_F(LookQueueTest, AFileWhoseDirectoryHasComeBackIsNotTakenForDeleted) {
  disk_->app_rename("d", "old");
  look("old/f", "d/f");
  disk_->app_rename("old", "d");
  hear(EventKind::moved, "d", "old");
  EXPECT_EQ(finish("old/f").vacated, "");
}

TEST_F(LookQueueTest, ARemovalIsNotTakenForAnEarlierOneOfThisNode) {
  looks_.own_changes().begin("d/f");
  looks_.applied({"d/f"});
  look("d/f");
  disk_->app_remove("d/f");
  hear(EventKind::vanished, "d/f");
  EXPECT_EQ(finish("d/f").state, Observation::State::absent);
}

TEST_F(LookQueueTest, ARunningLookIsRepeatedOnceItsDirectoryIsWatched) {
  look("d/f");
  disk_->app_remove("d/f");
  hear(EventKind::arrived, "d");
  EXPECT_EQ(finish("d/f").state, Observation::State::absent);
}

TEST_F(LookQueueTest, ALookThatTheIndexLacksIsRepeatedOnceItsDirectoryIsWatched) {
  look("d/f");
  finish("d/f");
  disk_->app_remove("d/f");
  hear(EventKind::arrived, "d");
  EXPECT_EQ(finish("d/f").state, Observation::State::absent);
}

// The disk's clock stands still, and the index trusts the file's timestamps. So only the watcher's
// report tells of the write. The replica of this test drops every look.
class DirtyPathTest : public LookQueueTest {
 protected:
  DirtyPathTest() {
    look("d/f");
    believe(finish("d/f"));
    disk_->app_write("d/f", "other");
  }
  void believe(const Observation& seen) {
    PathEntry entry;
    entry.disk.emplace().state = seen.disk;
    entry.disk->state.print = disk_->app_stat(seen.path)->print;
    index_->put(1, seen.path, entry);
  }
  void hear_of_file(EventKind kind, const std::string& path, const std::string& from = "") {
    looks_.add_event({kind, path, from, false, false, {}, false, kind == EventKind::attributes});
    scheduler_.time += std::chrono::seconds(1);
    looks_.pump();
  }
  void chmod() {
    disk_->app_chmod("d/f", 0600);
    hear_of_file(EventKind::attributes, "d/f");
  }
  bool finds_write(const std::string& path) {
    const Observation& seen = finish(path);
    return seen.written && seen.disk.content.hash == key_.hash("other");
  }
};

TEST_F(DirtyPathTest, EveryLookReadsTheFileUntilTheIndexShowsIt) {
  hear_of_file(EventKind::closed_write, "d/f");
  EXPECT_TRUE(finds_write("d/f"));
  look("d/f");
  EXPECT_TRUE(finds_write("d/f"));
  chmod();
  EXPECT_TRUE(finds_write("d/f"));
}

TEST_F(DirtyPathTest, ALookThatWasRunningAtTheReportDoesNotKeepTheOldHash) {
  told_.clear();
  chmod();
  hear_of_file(EventKind::closed_write, "d/f");
  scheduler_.tasks["d/f"].front()->done();
  EXPECT_FALSE(told_.contains("d/f"));
}

TEST_F(DirtyPathTest, NoLookKeepsTheOldHashWhileEventsAreWaiting) {
  told_.clear();
  chmod();
  are_events_waiting_ = true;
  scheduler_.tasks["d/f"].front()->done();
  EXPECT_FALSE(told_.contains("d/f"));
}

// A scan finds the chmod before the watcher's look is due.
class ScanAfterChmodTest : public DirtyPathTest {
 protected:
  std::uint64_t bytes_read() {
    condition_.scanning = true;
    disk_->app_chmod("d/f", 0600);
    looks_.add_event({EventKind::attributes, "d/f", "", false, false, {}, false, true});
    Look found;
    found.path = "d/f";
    found.file = true;
    looks_.add_scan_looks({found});
    looks_.pump();
    scheduler_.time += std::chrono::seconds(1);
    looks_.pump();
    return finish("d/f").read_bytes;
  }
};

TEST_F(ScanAfterChmodTest, NothingIsReadUnlessTheWatcherMayHaveMissedAWrite) {
  condition_.doubted.add("other");
  EXPECT_EQ(bytes_read(), 0U);
}

TEST_F(ScanAfterChmodTest, AWriteThatTheWatcherHasMissedIsFound) {
  condition_.doubted.add("d");
  EXPECT_GT(bytes_read(), 0U);
  EXPECT_EQ(told_.at("d/f").disk.content.hash, key_.hash("other"));
}

TEST_F(DirtyPathTest, TheWriteFollowsARenameOfItsDirectory) {
  looks_.add_event({EventKind::closed_write, "d/f", "", false, false, {}});
  disk_->app_rename("d", "e");
  hear(EventKind::moved, "e", "d");
  look("e/f", "d/f");
  EXPECT_TRUE(finds_write("e/f"));
}

TEST_F(DirtyPathTest, ASaveThatRacedWithAnApplyDoesNotTurnALaterTouchIntoAWrite) {
  looks_.own_changes().begin("d/f");
  hear_of_file(EventKind::closed_write, "d/f.tmp");
  look("d/f");
  believe(finish("d/f"));
  looks_.applied({"d/f"});
  hear_of_file(EventKind::moved, "d/f", "d/f.tmp");
  believe(finish("d/f"));
  disk_->app_set_mtime("d/f", 1'000'000'000);
  look("d/f");
  EXPECT_FALSE(finish("d/f").written);
}

TEST_F(DirtyPathTest, ACloseIsAWriteOnlyAfterAWriteCallOrWithOtherBytes) {
  const auto is_close_a_write = [this] {
    looks_.add_event({EventKind::closed_write, "d/f", {}, false, false, {}, false, true});
    scheduler_.time += std::chrono::seconds(1);
    looks_.pump();
    const Observation& seen = finish("d/f");
    PathEntry entry;
    entry.disk.emplace().state = seen.disk;
    index_->put(1, "d/f", entry);
    return seen.written;
  };
  EXPECT_TRUE(is_close_a_write()) << "other bytes, as through mmap()";
  EXPECT_FALSE(is_close_a_write()) << "a touch";
  looks_.add_event({EventKind::modified, "d/f", {}, false, false, {}});
  EXPECT_TRUE(is_close_a_write()) << "the same bytes again";
}

TEST_F(DirtyPathTest, AWriteThroughAHardLinkIsNoChangeOfAttributes) {
  disk_->app_link("d/f", "link");
  chmod();
  EXPECT_EQ(finish("d/f").disk.content.hash, key_.hash("other"));
}

}  // namespace
}  // namespace syncline::look_queue_cases
