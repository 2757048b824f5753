// The files of a cache are replicated, but leave nothing behind.
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::cache_cases {
namespace {

using What = HistoryOrder::What;

// Large enough for an alarm's percentage to count.
std::string bytes_of(const std::string& path) { return path + std::string(100, '.'); }

// Two linked nodes have the directories `cache` and `photos`. Node 0 runs the application.
class CacheTest : public ::testing::Test {
 protected:
  CacheTest() : farm_(2, true) {
    farm_.history = {.protect_after_seconds = 0, .mass_change_files = 3};
    for (const std::size_t n : {0u, 1u}) {
      farm_.restart(n);
      farm_.feed(n, ScanFinished{1});
    }
    farm_.link_all();
    for (const char* path : {"cache", "photos"}) {
      disk().app_make_directory(path);
      farm_.observe(0, path);
    }
    set_caches("/cache/\n");
  }
  MemoryFileSystem& disk() { return *farm_.machines[0].disk; }
  HistorySummary history() { return farm_.machines[1].replica->history_summary(1); }
  void set_caches(std::string_view rules) {
    for (auto& machine : farm_.machines)
      machine.replica->set_caches(1, CacheRules(rules), farm_.now());
    settle();
  }
  void settle() {
    farm_.run();
    for (int round = 0; round < 20; ++round) farm_.advance(200);
  }
  std::vector<std::string> fill(const std::string& directory) {
    std::vector<std::string> paths;
    for (int n = 0; n < 10; ++n) {
      paths.push_back(directory + '/' + std::to_string(n));
      farm_.upload(0, paths.back(), bytes_of(paths.back()));
    }
    farm_.now_ms += 50;  // the peer moves only a file whose timestamps vouch for it
    settle();
    return paths;
  }
  void remove(const std::vector<std::string>& paths) {
    for (const std::string& path : paths) {
      disk().app_remove(path);
      farm_.observe(0, path);
    }
    settle();
  }
  // As the watcher reports it.
  void notice_move(const std::string& from, const std::string& to) {
    auto& machine = farm_.machines[0];
    farm_.tell(0,
               machine.folder->observe_moved(to, from, machine.index->get(1, from)->disk->state));
  }
  HistoryView run(HistoryOrder order) {
    Replica& replica = *farm_.machines[1].replica;
    const std::uint64_t id = replica.start_history(std::move(order), farm_.now()).value();
    settle();
    return *replica.history_state(id);
  }
  HistoryView undelete(const std::string& path) {
    return run({.what = What::undelete, .path = path, .targets = {{path, ""}}});
  }
  void write_on_both(const std::string& path) {
    farm_.cut(0, 1);
    farm_.upload(0, path, "first");
    farm_.advance(10);
    farm_.upload(1, path, "second");
    farm_.link(0, 1);
    settle();
  }
  std::uint64_t conflicts() { return farm_.machines[0].index->counts(1).open_conflicts; }

  ReplicaFarm farm_;
};

TEST_F(CacheTest, AFlushIsReplicatedAndLeavesNothingBehind) {
  const std::uint64_t versions = history().versions;
  const auto paths = fill("cache");
  EXPECT_EQ(farm_.shown(1, "cache/0"), bytes_of("cache/0"));
  remove(paths);
  EXPECT_EQ(farm_.shown(1, "cache/0"), "(nothing)");
  EXPECT_EQ(history().versions, versions);
  EXPECT_EQ(history().bytes, 0u);
  EXPECT_TRUE(history().alarms.empty());
}

TEST_F(CacheTest, FilesBesideACacheKeepTheirHistoryAndTheirAlarm) {
  remove(fill("photos"));
  EXPECT_EQ(history().alarms.size(), 1u);
  undelete("photos/0");
  EXPECT_EQ(farm_.shown(0, "photos/0"), bytes_of("photos/0"));
}

TEST_F(CacheTest, ALargeCacheDoesNotHideTheDeletionOfAllUploads) {
  set_caches("");
  farm_.upload(0, "cache/before", std::string(5'000, 'a'));
  settle();
  set_caches("/cache/\n");
  farm_.upload(0, "cache/after", std::string(5'000, 'b'));
  remove(fill("photos"));
  EXPECT_EQ(history().alarms.size(), 1u);
}

TEST_F(CacheTest, AFlushIsNotHeldWithAMassChange) {
  for (auto& machine : farm_.machines) {
    machine.replica->set_history(1, {.mass_change = MassChangeMode::hold, .mass_change_files = 3},
                                 farm_.now());
  }
  const auto cached = fill("cache");
  remove(fill("photos"));
  remove(cached);
  EXPECT_EQ(farm_.shown(1, "photos/9"), bytes_of("photos/9"));
  EXPECT_EQ(farm_.shown(1, "cache/9"), "(nothing)");
}

TEST_F(CacheTest, TheAlarmOfAServerWithoutTheRuleKeepsItsCount) {
  farm_.machines[1].replica->set_caches(1, {}, farm_.now());
  auto paths = fill("cache");
  paths.push_back(fill("photos").front());
  remove(paths);
  settle();
  EXPECT_EQ(farm_.machines[0].replica->history_summary(1).alarms.at(0).files, 11u);
}

TEST_F(CacheTest, FilesThatWereMovedBeforeTheRuleCanBeRestored) {
  set_caches("");
  fill("photos");
  for (const std::string name : {"/0", "/1"}) {
    disk().app_rename("photos" + name, "cache" + name);
    notice_move("photos" + name, "cache" + name);
  }
  settle();
  remove({"cache/0"});
  set_caches("/cache/\n");
  remove({"cache/1"});
  for (const char* path : {"photos/0", "photos/1"}) {
    undelete(path);
    EXPECT_EQ(farm_.shown(0, path), bytes_of(path));
  }
}

TEST_F(CacheTest, OnlyFilesBesideACacheHaveConflicts) {
  write_on_both("cache/page");
  EXPECT_EQ(farm_.shown(0, "cache/page"), "second");
  EXPECT_EQ(conflicts(), 0u);
  write_on_both("photos/a");
  EXPECT_EQ(conflicts(), 1u);
}

TEST_F(CacheTest, ANewCacheLosesItsOldVersionsAndConflicts) {
  set_caches("");
  write_on_both("cache/page");
  remove({fill("cache").front(), fill("photos").front()});
  const HistorySummary before = history();
  set_caches("/cache/\n");
  EXPECT_EQ(conflicts(), 0u);
  EXPECT_LT(history().bytes, before.bytes);
  EXPECT_EQ(history().since_ms, before.since_ms);
  set_caches("");
  EXPECT_EQ(undelete("cache/0").restored, 0u);
  EXPECT_EQ(undelete("photos/0").restored, 1u);
}

TEST_F(CacheTest, FilesThatAreMovedIntoACacheCountAsDeleted) {
  std::vector<std::string> moved;
  for (const std::string& path : fill("photos")) {
    moved.push_back("cache/" + path.substr(path.find('/') + 1));
    disk().app_rename(path, moved.back());
    notice_move(path, moved.back());
  }
  settle();
  remove(moved);
  EXPECT_EQ(history().alarms.size(), 1u);
  undelete("photos/0");
  EXPECT_EQ(farm_.shown(0, "photos/0"), bytes_of("photos/0"));
}

TEST_F(CacheTest, ADirectoryThatIsMovedIntoACacheCanBeRestored) {
  const auto paths = fill("photos");
  disk().app_rename("photos", "cache/photos");
  notice_move("photos", "cache/photos");
  std::vector<std::string> moved;
  for (const std::string& path : paths) notice_move(path, moved.emplace_back("cache/" + path));
  farm_.observe(0, "photos");
  settle();
  remove(moved);
  undelete("photos/0");
  EXPECT_EQ(farm_.shown(0, "photos/0"), bytes_of("photos/0"));
}

TEST_F(CacheTest, AnAccessRuleInACacheCanBeRestored) {
  farm_.upload(0, "cache/.htaccess", "deny");
  settle();
  remove({"cache/.htaccess"});
  undelete("cache/.htaccess");
  EXPECT_EQ(farm_.shown(0, "cache/.htaccess"), "deny");
}

TEST_F(CacheTest, ARewindLeavesACacheAloneButRemovesItsNewScripts) {
  const std::uint64_t before_ms = farm_.now().wall_ms;
  settle();
  fill("cache");
  farm_.upload(0, "cache/shell.php", "<?php");
  fill("photos");
  const HistoryView plain = run({.what = What::rewind, .at_ms = before_ms});
  EXPECT_EQ(plain.cached, 11u);
  EXPECT_EQ(plain.cached_scripts, std::vector<std::string>{"cache/shell.php"});
  const HistoryView done = run({.what = What::rewind, .at_ms = before_ms, .remove_new = true});
  EXPECT_EQ(done.cached, 10u);
  EXPECT_EQ(farm_.shown(0, "cache/shell.php"), "(nothing)");
  EXPECT_EQ(farm_.shown(0, "cache/0"), bytes_of("cache/0"));
  EXPECT_EQ(farm_.shown(0, "photos/0"), "(nothing)");
}

TEST_F(CacheTest, ARewindBringsTheDirectoryOfACacheBack) {
  const std::uint64_t before_ms = farm_.now().wall_ms;
  settle();
  remove({"cache"});
  run({.what = What::rewind, .at_ms = before_ms});
  EXPECT_TRUE(disk().app_stat("cache"));
}

}  // namespace
}  // namespace syncline::testing::cache_cases
