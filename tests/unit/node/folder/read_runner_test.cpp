// What a worker finds out for each kind of request, and what the replica is told of it.
#include "node/folder/read_runner.h"

#include <gtest/gtest.h>

#include "node/folder/event_forwarder.h"
#include "protocol/content_hash.h"
#include "storage/folder/marker.h"
#include "tests/memory_disk/file_system_memory.h"

namespace syncline::read_runner_cases {
namespace {

using State = Observation::State;

// Runs each task at once.
struct InstantScheduler final : WorkScheduler {
  Clock::time_point now() const override { return {}; }
  Timer add_timer(std::function<void()>) override { return 0; }
  void set_timer(Timer, Clock::time_point) override {}
  void next_turn(std::function<void()>) override { ADD_FAILURE(); }
  void submit(std::string, Priority, std::shared_ptr<Task> task) override {
    task->work();
    task->done();
  }
};

// The disk's clock stands still, and the index trusts the timestamps of "f". So only a request can
// tell that the file has been written.
class ReadRunnerTest : public ::testing::Test {
 protected:
  ReadRunnerTest() {
    EXPECT_TRUE(create_marker(*disk_, {}));
    context_.options.slot->put(
        std::make_shared<OpenFolder>(OpenFolder{disk_, *Folder::open(*disk_, key_, {})}));
    disk_->app_write("f", "bytes");
    known_ = read({.path = "f"}).observation.disk;
    known_.fingerprint = disk_->app_stat("f")->fingerprint;
  }
  Observed read(ReadRequest request, bool is_reported = true) {
    runner_.start(context_.options.slot->get(),
                  {1, Priority::ordinary, {{std::move(request), known_, is_reported}}});
    return std::get<Observed>(told_.back());
  }
  Observation read_after_chmod() {
    disk_->app_chmod("f", 0600);
    return read({.path = "f", .only_attributes = true}).observation;
  }

  const HashKey key_{Key32{}};
  const std::shared_ptr<MemoryFileSystem> disk_ =
      std::make_shared<MemoryFileSystem>([] { return std::int64_t{1'700'000'000'000'000'000}; });
  const std::unique_ptr<Kv> kv_ = make_memory_kv();
  const std::unique_ptr<Index> index_ = *Index::open(*kv_);
  InstantScheduler scheduler_;
  std::vector<Event> told_;
  FolderContext context_{
      {}, scheduler_, *index_, *kv_, [this](Event event) { told_.push_back(std::move(event)); }};
  FolderCondition condition_;
  DiskState known_;
  std::vector<bool> unverified_;  // whether each was news
  bool are_events_waiting_ = false;
  EventForwarder events_{context_};
  ReadRunner runner_{context_,
                     condition_,
                     events_.removals(),
                     {[this](bool is_news) { unverified_.push_back(is_news); }, [](auto) {}, [] {},
                      [this] { return !are_events_waiting_; }}};
};

TEST_F(ReadRunnerTest, ACloseCountsAsAWriteOnlyAfterAWriteCallOrWithNewContent) {
  const ReadRequest closed{.path = "f", .force = true, .closed = true};
  EXPECT_FALSE(read(closed).observation.written) << "a touch";
  EXPECT_TRUE(
      read({.path = "f", .force = true, .modified = true, .closed = true}).observation.written)
      << "the same bytes again";
  disk_->app_write("f", "other");
  EXPECT_TRUE(read(closed).observation.written) << "other bytes, as through mmap()";
}

TEST_F(ReadRunnerTest, AChmodCostsNoReadUnlessTheWatcherMayHaveMissedAWrite) {
  disk_->app_write("f", "other");
  condition_.unverified.add("elsewhere");
  EXPECT_EQ(read_after_chmod().read_bytes, 0U);
  condition_.unverified.add("");
  EXPECT_EQ(read_after_chmod().disk.content.hash, key_.hash("other"));
}

TEST_F(ReadRunnerTest, AScanKeepsTheKnownHashOnlyWhereNoWriteCanHaveGoneUnnoticed) {
  const auto keeps_hash = [this](const char* path, bool trusts_watcher) {
    std::vector<ReadRequest> reads{{.path = path, .only_attributes = true}};
    runner_.prepare_scan_reads(reads, trusts_watcher);
    return reads.front().only_attributes;
  };
  condition_.unverified.add("unwatched");
  runner_.on_problem({"unlisted", "Input/output error"});
  EXPECT_TRUE(keeps_hash("f", true));
  EXPECT_FALSE(keeps_hash("f", false));
  EXPECT_FALSE(keeps_hash("unwatched/f", true));
  EXPECT_FALSE(keeps_hash("unlisted/f", true));
  EXPECT_TRUE(runner_.take_unread().covers("unlisted/f"));
}

TEST_F(ReadRunnerTest, NoReadKeepsTheOldHashWhileEventsAreWaiting) {
  are_events_waiting_ = true;
  EXPECT_EQ(read_after_chmod().state, State::busy);
}

TEST_F(ReadRunnerTest, AWriteThroughAHardLinkIsNoChangeOfAttributes) {
  disk_->app_write("f", "other");
  disk_->app_link("f", "link");
  EXPECT_EQ(read_after_chmod().disk.content.hash, key_.hash("other"));
}

TEST_F(ReadRunnerTest, ARenamedFileIsReportedWithItsOldPathAndHashedIfItWasWritten) {
  disk_->app_write("f", "other");
  disk_->app_rename("f", "g");
  const Observation seen = read({.path = "g", .force = true, .moved_from = "f"}).observation;
  EXPECT_EQ(seen.vacated, "f");
  EXPECT_EQ(seen.disk.content.hash, key_.hash("other"));
  disk_->app_write("f", "new");
  EXPECT_EQ(read({.path = "g", .moved_from = "f"}).observation.vacated, "");
}

TEST_F(ReadRunnerTest, WithoutTheMarkerOnlyTheCurrentScanReportsAnAbsence) {
  disk_->app_remove("f");
  EXPECT_FALSE(read({.path = "f"}).unverified);
  condition_.absences_unverified = true;
  const std::uint64_t cancelled = condition_.scan_generation++;
  EXPECT_TRUE(read({.path = "f"}, false).unverified);
  EXPECT_TRUE(read({.path = "f"}, true).unverified);
  EXPECT_TRUE(read({.path = "f", .scan_generation = cancelled}, false).unverified);
  EXPECT_FALSE(
      read({.path = "f", .scan_generation = condition_.scan_generation}, false).unverified);
  EXPECT_EQ(unverified_, (std::vector{false, true, false})) << "only the watcher's report is news";
}

TEST_F(ReadRunnerTest, APeriodicScanCountsOnlyChangesThatTheWatcherMissed) {
  const std::int64_t now_ns = disk_->now_ns(), later_ns = now_ns + 1'000'000'000;
  const auto total_after_scan = [this](std::int64_t began_ns, bool is_reported, const char* moved) {
    runner_.missed.begin_scan(began_ns);
    runner_.missed.exclude(moved);
    read({.path = "f", .missing = !disk_->app_stat("f"), .scan_generation = 1}, is_reported);
    runner_.missed.end_scan(context_.options);
    return runner_.missed.total();
  };
  EXPECT_EQ(total_after_scan(later_ns, false, "d"), 0U) << "unchanged";
  disk_->app_write("f", "more bytes");
  EXPECT_EQ(total_after_scan(now_ns, false, "d"), 0U) << "written during the scan";
  EXPECT_EQ(total_after_scan(later_ns, true, "d"), 0U) << "reported by the watcher";
  EXPECT_EQ(total_after_scan(later_ns, false, ""), 0U) << "scanned for another reason";
  EXPECT_EQ(total_after_scan(later_ns, false, "d"), 1U);
  disk_->app_remove("f");
  EXPECT_EQ(total_after_scan(later_ns, false, "d"), 2U);
}

TEST_F(ReadRunnerTest, TheEventOfANewFileGetsItsSize) {
  events_.add({WatchEvent::Kind::closed_write, "f", {}, false, false, {}});
  events_.send();
  EXPECT_EQ(std::get<PathsChanged>(told_.back()).events.at(0).file_bytes, 5U);
}

TEST_F(ReadRunnerTest, EventsThatTheReplicaDoesNotTakeBecomeOneScan) {
  const auto send = [this](std::size_t count) {
    for (; count > 0; --count)
      events_.add({WatchEvent::Kind::attributes, "f", {}, false, false, {}});
    events_.send();
  };
  told_.clear();
  send(limits::debounce_queue_paths + 1);
  send(1);
  ASSERT_EQ(told_.size(), 1U);
  EXPECT_EQ(std::get<PathsChanged>(told_.back()).events.back().kind, WatchEvent::Kind::rescan);
  events_.on_taken();
  send(1);
  EXPECT_EQ(told_.size(), 2U);
}

}  // namespace
}  // namespace syncline::read_runner_cases
