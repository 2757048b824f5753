// Running tasks outlive the runner. So does the folder, which the index's last group needs.
#include "node/folder/folder_runner.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>
#include <new>
#include <thread>

#include "node/folder/recovery/failed_sync.h"
#include "node/replica/base/path_table.h"
#include "node/replica/event_batch.h"
#include "protocol/content_hash.h"
#include "protocol/log_head.h"
#include "storage/folder/marker.h"
#include "storage/folder/staging.h"
#include "storage/folder/version_files.h"
#include "tests/memory_disk/file_system_memory.h"

namespace syncline::folder_runner_cases {
namespace {

class FolderRunnerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string path = std::filesystem::temp_directory_path() / "syncline-runner-XXXXXX";
    ASSERT_NE(mkdtemp(path.data()), nullptr);
    path_ = path;
    const auto fs = open_file_system(path_);
    ASSERT_TRUE(fs);
    ASSERT_TRUE(create_marker(**fs, {}));
    prepare(**fs);
    ReplicaOptions lone;
    lone.actor = LogSigner(lone.self, lone.actor_secret).actor();
    lone.folders[1] = {};
    replica_ = std::make_unique<Replica>(*index_, std::move(lone));
    std::memset(place_, 0, sizeof place_);
    FolderRunner::Options options;
    options.path = path_;
    options.open_directory = [this]() -> Result<std::shared_ptr<FileSystem>> {
      return open_file_system(path_);
    };
    options.key = &key_;
    options.queues = queues_;
    options.scan_backlog = [this] { return replica_->path_table(1)->scan_backlog(); };
    options.slot = slot_;
    options.is_disposable = [this] { return is_disposable_; };
    options.is_index_stalled = [this] { return held_up_; };
    options.forget_disk = [this](const std::string& after, const CopyLookup&) {
      return forget_disk_(after);
    };
    runner_ = new (place_)
        FolderRunner(std::move(options), loop_, executor_, *index_, *kv_, [this](Event e) {
          events_.push_back(e);
          turn_.set(Clock::now());
          if (told_) told_(std::move(e));
        });
    runner_->start();
  }
  virtual void prepare(FileSystem&) {}  // what an earlier run left
  void TearDown() override { std::filesystem::remove_all(path_); }
  // Nothing of it is there any more.
  void destroy() {
    runner_->~FolderRunner();
    std::memset(place_, 0xff, sizeof place_);
    runner_ = nullptr;
  }
  // Does the daemon's part: a replica without peers takes the events, and orders reads and scans.
  void turn() {
    if (!runner_) return;
    turn_.set(Clock::now() + std::chrono::milliseconds(10));
    if (held_up_) return;
    const auto now = [] {
      const auto ms = [](auto time) {
        return static_cast<std::uint64_t>(time.time_since_epoch() / std::chrono::milliseconds(1));
      };
      return Now{ms(Clock::now()), ms(std::chrono::system_clock::now())};
    };
    for (events_.push_back(Tick{}); !events_.empty();) {
      auto effects = step_batch(*replica_, *index_, events_, now);
      replica_->committed(index_->commit().value());
      for (Effect& effect : effects) {
        if (auto* reads = std::get_if<ReadPaths>(&effect)) runner_->read(std::move(*reads));
        if (const auto* scan = std::get_if<ScanSubtree>(&effect)) runner_->scan(*scan);
      }
    }
    runner_->on_events_taken();
  }

  std::string path_;
  const HashKey key_{Key32{}};
  std::unique_ptr<Kv> kv_ = make_memory_kv();
  std::unique_ptr<Index> index_ = *Index::open(*kv_);
  std::shared_ptr<FolderSlot> slot_ = std::make_shared<FolderSlot>();
  Loop loop_;
  Loop::Alarm& turn_ = loop_.alarm([this] { turn(); });
  std::unique_ptr<Replica> replica_;
  std::deque<Event> events_;
  Executor executor_{2};
  FolderRunner* runner_ = nullptr;
  std::function<void(Event)> told_;
  QueueLimits queues_;
  bool held_up_ = false, is_disposable_ = false;
  std::function<std::string(const std::string&)> forget_disk_;
  alignas(FolderRunner) unsigned char place_[sizeof(FolderRunner)];
};

TEST_F(FolderRunnerTest, AReadMayOutliveTheRunner) {
  std::promise<void> go, done;
  executor_.run("a", Priority::ordinary, [&] { go.get_future().wait(); });
  runner_->read({1, Priority::ordinary, {{{.path = "a"}, {}}}});
  executor_.run("a", Priority::ordinary, [&] { done.set_value(); });
  destroy();
  go.set_value();
  done.get_future().wait();
}

class EventFloodTest : public FolderRunnerTest {
 protected:
  EventFloodTest() { queues_.events_at_once = 4; }
};

TEST_F(EventFloodTest, TheTurnsOfABusyLoopDoNotGrow) {
  constexpr int kFiles = 2000;
  for (int n = 1; n <= kFiles; ++n) std::ofstream(path_ + "/" + std::to_string(n)).close();
  std::size_t in_turn = 0, most = 0;
  told_ = [&](const Event& event) {
    const auto* changed = std::get_if<PathsChanged>(&event);
    if (changed == nullptr) return;
    most = std::max(most, in_turn += changed->events.size());
    if (std::ranges::count(changed->events, std::to_string(kFiles), &WatchEvent::path) > 0)
      loop_.stop();
  };
  std::function<void()> other_work = [&] {
    in_turn = 0;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
    loop_.post(other_work);
  };
  loop_.post(other_work);
  loop_.run();
  destroy();
  EXPECT_LE(most, 16 * queues_.events_at_once);
}

TEST(ScanAgendaTest, AFullScanMakesUpForTheDirectoriesThatAreNotListed) {
  ScanAgenda agenda;
  for (int round = 0; round < 2; ++round) {
    for (std::size_t n = 0; n <= ScanAgenda::kMaxUnscanned; ++n)
      agenda.note_unscanned({.path = std::to_string(n), .reason = "I/O error"});
    EXPECT_LE(agenda.unscanned.size(), ScanAgenda::kMaxUnscanned + 1);
    EXPECT_FALSE(agenda.take_due_unscanned().contains("")) << "the disk still fails";
  }
  EXPECT_TRUE(agenda.take_due_unscanned().contains(""));
  EXPECT_TRUE(agenda.unscanned.empty());
}

TEST_F(FolderRunnerTest, NoTimerOutlivesTheRunner) {
  destroy();
  loop_.alarm([this] { loop_.stop(); })
      .set(Clock::now() + std::chrono::milliseconds(1200));  // longer than its shortest period
  loop_.run();
}

TEST_F(FolderRunnerTest, APausedFolderIsClosedWhenItsJobsHaveEnded) {
  auto job = runner_->open();
  ASSERT_TRUE(job);
  runner_->pause();
  EXPECT_FALSE(runner_->open()) << "none begins";
  loop_
      .alarm([&] {
        EXPECT_FALSE(runner_->closed());
        job.reset();
      })
      .set(Clock::now() + std::chrono::milliseconds(200));
  loop_.before_wait([this] {
    if (runner_->closed()) loop_.stop();
  });
  loop_.run();
  EXPECT_TRUE(runner_->paused());
  runner_->resume(false);
  EXPECT_TRUE(runner_->open());
  EXPECT_TRUE(runner_->paused()) << "until it has been scanned";
  destroy();
}

// The scan takes several slices. The folder counts as stopped until the last one.
TEST_F(FolderRunnerTest, ChangesDuringAPauseAreReportedAfterwards) {
  constexpr std::size_t kFiles = 5000;
  std::set<std::string> heard;
  bool stopped = false, over = false;
  told_ = [&](Event e) {
    if (const auto* s = std::get_if<FolderStopped>(&e)) stopped = !s->reason.empty();
    if (const auto* o = std::get_if<Observed>(&e); o && !stopped) heard.insert(o->observation.path);
    if (std::get_if<ScanFinished>(&e)) over = true;
  };
  loop_.before_wait([&] {
    if (runner_->closed()) loop_.stop();
  });
  runner_->pause();
  loop_.run();
  const auto fs = *open_file_system(path_);
  for (std::size_t i = 0; i < kFiles; ++i) ASSERT_TRUE(fs->open_write("f" + std::to_string(i)));
  loop_.before_wait([&] {
    if (over) loop_.stop();
  });
  runner_->resume(false);
  loop_.run();
  heard.erase(std::string(kRootPath));
  EXPECT_EQ(heard.size(), kFiles);
  destroy();
}

// Many events are taken up at intervals: the last of them, too, and what comes after.
TEST_F(FolderRunnerTest, EveryFileOfABurstIsReported) {
  constexpr std::size_t kFiles = 3000;
  std::set<std::string> heard;
  std::promise<void> burst_over;
  told_ = [&](Event e) {
    const auto* o = std::get_if<Observed>(&e);
    if (!o || o->observation.path == kRootPath || !heard.insert(o->observation.path).second) return;
    if (heard.size() == kFiles) burst_over.set_value();
    if (heard.size() > kFiles) loop_.stop();
  };
  std::thread writer([&] {
    const auto fs = *open_file_system(path_);
    for (std::size_t i = 0; i < kFiles; ++i) EXPECT_TRUE(fs->open_write("f" + std::to_string(i)));
    burst_over.get_future().wait();
    EXPECT_TRUE(fs->open_write("later"));
  });
  loop_.run();
  writer.join();
  destroy();
}

// The index takes nothing: what was read would gather in memory.
TEST_F(FolderRunnerTest, NothingIsReadWhileTheIndexIsBlocked) {
  constexpr std::size_t kFiles = 1000;
  std::set<std::string> heard;
  Loop::Alarm& soon = loop_.alarm([&] {
    EXPECT_TRUE(heard.empty());
    held_up_ = false;
  });
  told_ = [&](Event e) {
    if (std::get_if<ScanFinished>(&e)) {
      held_up_ = true;
      const auto fs = *open_file_system(path_);
      for (std::size_t i = 0; i < kFiles; ++i) ASSERT_TRUE(fs->open_write("f" + std::to_string(i)));
      soon.set(Clock::now() + std::chrono::milliseconds(100));
    }
    if (const auto* o = std::get_if<Observed>(&e); o && o->observation.path != kRootPath)
      heard.insert(o->observation.path);
    if (heard.size() == kFiles) loop_.stop();
  };
  loop_.alarm([this] { loop_.stop(); }).set(Clock::now() + std::chrono::seconds(60));
  loop_.run();
  EXPECT_EQ(heard.size(), kFiles);
  destroy();
}

struct EarlierMount : MemoryFileSystem {
  using MemoryFileSystem::MemoryFileSystem;
  std::string mount_id() override { return "earlier"; }
};

TEST_F(FolderRunnerTest, AfterAFailedSyncTheFolderStaysClosedUntilItIsRemounted) {
  std::vector<std::string> forgotten;
  std::size_t scans = 0;
  std::string reason;
  Loop::Alarm& soon = loop_.alarm([&] {
    EXPECT_EQ(forgotten, std::vector<std::string>{""}) << "more would only gather";
    held_up_ = false;
  });
  forget_disk_ = [&](const std::string& after) {
    if (after.empty()) {
      EXPECT_TRUE(index_->is_old_copy(1)) << "its files must lose to the cluster's";
    }
    forgotten.push_back(after);
    held_up_ = after.empty();
    if (held_up_) soon.set(Clock::now() + std::chrono::milliseconds(50));
    return after.empty() ? "a" : "";
  };
  told_ = [&](Event e) {
    if (const auto* s = std::get_if<FolderStopped>(&e)) reason = s->reason;
    if (std::get_if<ScanFinished>(&e) && ++scans == 1) {
      const Error why{Error::Code::io, "the disk is dead"};
      runner_->cannot_sync(why);
      EXPECT_FALSE(slot_->get()) << "the others' files are synced without it";
      runner_->resume(false);
      EXPECT_FALSE(slot_->get()) << "the page cache still hides the damage";
      EXPECT_NE(reason.find(why.message), std::string::npos);
      EarlierMount earlier([] { return std::int64_t{0}; });
      record_failed_sync(*index_, 1, earlier, why);
      runner_->resume(false);
    }
    if (scans == 2) loop_.stop();
  };
  loop_.alarm([this] { loop_.stop(); }).set(Clock::now() + std::chrono::seconds(60));
  loop_.run();
  EXPECT_EQ(scans, 2u);
  EXPECT_EQ(reason, "");
  EXPECT_EQ(forgotten, (std::vector<std::string>{"", "a"}))
      << "like a copy that was put in its place";
  EXPECT_TRUE(slot_->get());
  destroy();
}

// New files are read in batches. A file may change meanwhile, or be too large for a batch.
TEST_F(FolderRunnerTest, TheLastWriteOfANewFileIsReportedLast) {
  constexpr std::size_t kFiles = 2000, kLarge = 1 << 20;
  std::map<std::string, std::uint64_t> sizes;
  std::size_t complete = 0;
  told_ = [&](Event e) {
    const auto* o = std::get_if<Observed>(&e);
    if (!o || o->observation.disk.content.kind != Kind::file) return;
    const std::uint64_t size = o->observation.disk.content.size;
    std::uint64_t& told = sizes[o->observation.path];
    EXPECT_GE(size, told) << o->observation.path;
    complete += told < kLarge && size >= kLarge;
    complete += told < 2 && size == 2;
    told = size;
    if (complete == kFiles) loop_.stop();
  };
  std::thread writer([&] {
    const auto fs = *open_file_system(path_);
    for (std::size_t i = 0; i < kFiles; ++i) {
      const std::string path = "f" + std::to_string(i);
      EXPECT_TRUE((*fs->open_write(path))->write_at(0, "1"));
      EXPECT_TRUE(
          (*fs->open_write(path))->write_at(1, i % 100 == 0 ? std::string(kLarge, '2') : "2"));
    }
  });
  loop_.alarm([this] { loop_.stop(); }).set(Clock::now() + std::chrono::seconds(60));
  loop_.run();
  writer.join();
  EXPECT_EQ(complete, kFiles);
  destroy();
}

// Else the others would make it for the first files, before they know what there is.
TEST_F(FolderRunnerTest, ANewDirectoryIsReportedBeforeItsContents) {
  constexpr std::size_t kDirectories = 300, kFiles = 40;
  namespace stdfs = std::filesystem;
  const std::string outside = path_ + "-outside";
  std::set<std::string> heard;
  told_ = [&](Event e) {
    if (std::get_if<ScanFinished>(&e) && stdfs::exists(outside))
      stdfs::rename(outside, path_ + "/tree");
    const auto* o = std::get_if<Observed>(&e);
    if (!o || !o->observation.path.starts_with("tree") || !heard.insert(o->observation.path).second)
      return;
    EXPECT_TRUE(o->observation.path == "tree" ||
                heard.contains(std::string(parent_path(o->observation.path))))
        << o->observation.path;
    if (heard.size() == 1 + kDirectories * (1 + kFiles)) loop_.stop();
  };
  for (std::size_t d = 0; d < kDirectories; ++d) {
    const std::string directory = outside + "/" + std::to_string(d);
    stdfs::create_directories(directory);
    for (std::size_t f = 0; f < kFiles; ++f)
      std::ofstream(directory + "/" + std::to_string(f)) << d << f;
  }
  loop_.alarm([this] { loop_.stop(); }).set(Clock::now() + std::chrono::seconds(60));
  loop_.run();
  EXPECT_EQ(heard.size(), 1 + kDirectories * (1 + kFiles));
  destroy();
}

// Nothing in it has changed while it was paused, so that the scan after that has nothing to tell.
class KnownTreeTest : public FolderRunnerTest {
 protected:
  void prepare(FileSystem& fs) override {
    for (int i = 0; i < 5000; ++i) {
      const std::string path = "f" + std::to_string(i);
      ASSERT_TRUE(fs.open_write(path));
      const auto stat = *fs.stat(path);
      PathEntry entry;
      DiskState& state = entry.disk.emplace().state;
      state.content = {.kind = Kind::file,
                       .hash = key_.hash(""),
                       .mode = stat.mode,
                       .mtime_ns = stat.fingerprint.mtime_ns};
      state.fingerprint = stat.fingerprint;
      index_->put(1, path, entry);
    }
    ASSERT_TRUE(index_->commit());
  }
};

TEST_F(KnownTreeTest, WritesDuringTheScanAfterAPauseAreReported) {
  std::set<std::string> heard, written;
  bool stopped = false;
  told_ = [&](Event e) {
    if (const auto* s = std::get_if<FolderStopped>(&e)) stopped = !s->reason.empty();
    if (const auto* o = std::get_if<Observed>(&e); o && !stopped) heard.insert(o->observation.path);
  };
  loop_.before_wait([&] {
    if (runner_->closed()) loop_.stop();
  });
  runner_->pause();
  loop_.run();
  const auto fs = *open_file_system(path_);
  const auto limit = Clock::now() + std::chrono::seconds(20);
  Loop::Alarm* again = nullptr;
  Loop::Alarm& application = loop_.alarm([&] {
    again->set(Clock::now() + std::chrono::milliseconds(1));
    if (stopped && written.size() < 1000) {
      ASSERT_TRUE(fs->open_write(*written.insert("new" + std::to_string(written.size())).first));
    }
    const bool all =
        !stopped && std::includes(heard.begin(), heard.end(), written.begin(), written.end());
    if (all || Clock::now() > limit) loop_.stop();
  });
  again = &application;
  runner_->resume(false);
  application.set(Clock::now());
  loop_.run();
  EXPECT_GT(written.size(), 0u);
  EXPECT_TRUE(std::includes(heard.begin(), heard.end(), written.begin(), written.end()));
  destroy();
}

// The index has 200 files that are not on the disk, and no event has reported their deletion.
class MissingFilesTest : public FolderRunnerTest {
 protected:
  void lose_files() {
    for (int i = 0; i < 200; ++i) {
      PathEntry entry;
      entry.disk.emplace().state.content = {.kind = Kind::file, .hash = key_.hash("gone")};
      index_->put(1, "cache" + std::to_string(i), entry);
    }
    ASSERT_TRUE(index_->commit());
  }
  // Runs until a scan has ended or has stopped the folder. Returns the number of absences.
  std::size_t scan() {
    std::size_t absences = 0;
    told_ = [&](Event e) {
      if (const auto* o = std::get_if<Observed>(&e))
        absences += o->observation.state == Observation::State::absent;
      if (std::get_if<ScanFinished>(&e) || std::get_if<FolderStopped>(&e)) loop_.stop();
    };
    loop_.run();
    told_ = nullptr;
    return absences;
  }
};

TEST_F(MissingFilesTest, StopTheFolderIfTheyVanishedWhileItWasNotWatched) {
  lose_files();
  EXPECT_EQ(scan(), 0u);
  EXPECT_TRUE(runner_->stopped().ends_with("--accept-deletions")) << runner_->stopped();
  destroy();
}

TEST_F(MissingFilesTest, AreDeletionsInADisposableFolder) {
  is_disposable_ = true;
  lose_files();
  EXPECT_EQ(scan(), 200u);
  destroy();
}

TEST_F(MissingFilesTest, AreDeletionsIfTheFolderWasWatched) {
  ASSERT_EQ(scan(), 0u);
  lose_files();
  runner_->scan({.path = "", .is_awaited = true});
  EXPECT_EQ(scan(), 200u);
  destroy();
}

// An application removed it between its apply and the watching of its directory: no event says so.
TEST_F(FolderRunnerTest, KnownPathsAreReadAgainWhenTheirDirectoryIsWatched) {
  bool missed = false;
  told_ = [&](Event e) {
    if (const auto* o = std::get_if<Observed>(&e); o && o->observation.path == "new/gone")
      missed = o->observation.state == Observation::State::absent;
    if (std::get_if<ScanFinished>(&e)) {
      PathEntry entry;
      entry.disk = OnDisk{
          {{.kind = Kind::file, .hash = key_.hash("x"), .size = 1, .mode = 0644, .mtime_ns = 1},
           {}},
          Dot{{}, 1},
          {},
          {}};
      index_->put(1, "new/gone", entry);
      std::filesystem::create_directory(path_ + "/new");
    }
  };
  const auto limit = Clock::now() + std::chrono::seconds(20);
  loop_.alarm([this] { loop_.stop(); }).set(limit);
  loop_.before_wait([&] {
    if (missed) loop_.stop();
  });
  loop_.run();
  EXPECT_TRUE(missed);
  destroy();
}

// The index knows old/file. A scan of `old` runs into the renaming of that directory.
class RenameDuringAScanTest : public FolderRunnerTest {
 protected:
  void prepare(FileSystem& fs) override {
    ASSERT_TRUE(fs.make_directory("old", 0755));
    ASSERT_TRUE(fs.open_write("old/file"));
  }
  // Calls `race` after the first scan. Returns the paths that are told then, until `old` is gone.
  std::vector<std::string> told_after(const std::function<void()>& race) {
    std::vector<std::string> paths;
    Loop::Alarm& start = loop_.alarm([&] {
      paths.clear();
      race();
    });
    told_ = [&](Event e) {
      if (std::get_if<ScanFinished>(&e)) start.set(Clock::now());
      const auto* o = std::get_if<Observed>(&e);
      if (!o || o->observation.path == kRootPath) return;
      const Observation& seen = o->observation;
      paths.push_back(seen.path);
      if (seen.state == Observation::State::absent && seen.path == "old") loop_.stop();
    };
    loop_.alarm([this] { loop_.stop(); }).set(Clock::now() + std::chrono::seconds(20));
    loop_.run();
    destroy();
    return paths;
  }
};

TEST_F(RenameDuringAScanTest, TheNewNameIsReportedBeforeTheOldName) {
  const auto paths = told_after([&] {
    runner_->scan({.path = "old"});
    std::filesystem::rename(path_ + "/old", path_ + "/new");
  });
  ASSERT_FALSE(paths.empty());
  EXPECT_EQ(paths.front(), "new");
  EXPECT_EQ(std::ranges::count(paths, "old"), 1);
}

// So many directories that to watch them takes more than one turn of the loop.
class LargeTreeTest : public FolderRunnerTest {
  void prepare(FileSystem& fs) override {
    for (int i = 0; i < 1000; ++i) ASSERT_TRUE(fs.make_directory("d" + std::to_string(i), 0755));
  }
};

TEST_F(LargeTreeTest, IsScannedOnceAfterAStart) {
  int scans = 0;
  told_ = [&](Event e) {
    if (const auto* o = std::get_if<Observed>(&e))
      scans += o->observation.path == kRootPath;  // each begins with it
    if (std::get_if<ScanFinished>(&e)) loop_.stop();
  };
  loop_.run();
  EXPECT_EQ(scans, 1);
  destroy();
}

// As after a mount over it: what is held open is there still, and nothing in it tells.
class CoveredRootTest : public FolderRunnerTest {
  void prepare(FileSystem&) override {
    real_ = path_ + "-real";
    std::filesystem::rename(path_, real_);
    std::filesystem::create_directory_symlink(real_, path_);
  }
  void TearDown() override {
    FolderRunnerTest::TearDown();
    std::filesystem::remove_all(real_);
  }

 protected:
  std::string real_;
};

TEST_F(CoveredRootTest, AReplacedRootIsNoticedWithoutAnyEvent) {
  told_ = [&](Event e) {
    if (std::get_if<ScanFinished>(&e)) {
      std::filesystem::remove(path_);
      std::filesystem::create_directory(path_);
    }
    if (const auto* s = std::get_if<FolderStopped>(&e); s && !s->reason.empty()) loop_.stop();
  };
  loop_.alarm([this] { loop_.stop(); }).set(Clock::now() + std::chrono::seconds(20));
  loop_.run();
  EXPECT_NE(runner_->stopped(), "");
  destroy();
}

TEST(FolderRunner, WithoutLeasesAnUnclosedFileMayBeHalfWritten) {
  std::int64_t now_ns = 1'700'000'000'000'000'000;
  MemoryFileSystem fs([&] { return now_ns; });
  fs.app_write("file", "half");
  ASSERT_TRUE(create_marker(fs, {}));
  const HashKey key{Key32{}};
  const auto folder = *Folder::open(fs, key, {});
  EXPECT_FALSE(may_be_half_written(fs, {}, {}, folder->observe("file", {}))) << "a lease tells";
  fs.without_leases();
  const Observation seen = folder->observe("file", {});
  EXPECT_TRUE(may_be_half_written(fs, {}, {}, seen));
  const ReadRequest closed{.closed = true}, renamed{.whole = true};
  EXPECT_FALSE(may_be_half_written(fs, closed, {}, seen));
  EXPECT_FALSE(may_be_half_written(fs, renamed, {}, seen)) << "to its place, complete";
  EXPECT_FALSE(may_be_half_written(fs, {}, seen.disk, seen)) << "these bytes were there before";
  now_ns += 60'000'000'000;
  EXPECT_FALSE(may_be_half_written(fs, {}, {}, folder->observe("file", {}))) << "at rest";
}

TEST_F(FolderRunnerTest, TheFolderCanBeSyncedAfterTheRunnerIsDestroyed) {
  destroy();
  const auto folder = slot_->get();
  ASSERT_TRUE(folder);
  EXPECT_TRUE(folder->folder->sync());
}

// Bytes that an earlier run kept, and a file that should have the same.
class KeptBytesTest : public FolderRunnerTest {
 protected:
  void prepare(FileSystem& fs) override {
    const auto folder = *Folder::open(fs, key_, {});
    hash_ = key_.hash(bytes_);
    ASSERT_TRUE(folder->staging().write(hash_, 0, bytes_) &&
                folder->staging().finish(hash_, bytes_.size()) &&
                folder->versions().take_staged(hash_));
    auto file = *fs.open_write("file");
    ASSERT_TRUE(file->write_at(0, bytes_) && file->set_attributes(0644, 1'000'000'000));
    PathEntry entry;
    OnDisk& disk = entry.disk.emplace();
    disk.state.content = {.kind = Kind::file,
                          .hash = hash_,
                          .size = bytes_.size(),
                          .mode = 0644,
                          .mtime_ns = 1'000'000'000};
    disk.state.fingerprint = file->stat()->fingerprint;
    disk.dot.seq = 1;
    index_->put(1, "file", entry);
    ASSERT_TRUE(index_->commit());
    ASSERT_TRUE(!torn() || file->write_at(0, "another"));
  }
  virtual bool torn() const { return false; }
  bool are_kept() { return slot_->get()->folder->versions().has(hash_); }

  const Bytes bytes_ = "content";
  Hash128 hash_;
};

TEST_F(KeptBytesTest, AreDroppedIfTheTreeHasTheSameContent) {
  EXPECT_FALSE(are_kept());
  destroy();
}

class TornKeptBytesTest : public KeptBytesTest {
  bool torn() const override { return true; }
};

TEST_F(TornKeptBytesTest, StayIfTheFileDiffersFromTheIndex) {
  EXPECT_TRUE(are_kept());
  destroy();
}

}  // namespace
}  // namespace syncline::folder_runner_cases
