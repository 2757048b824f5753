// A deletion does not wait for a burst, and an upload does not wait for many deletions.
#include <gtest/gtest.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::deletion_order_cases {
namespace {

using EventKind = WatchEvent::Kind;
constexpr std::size_t kFiles = 200;

// The reads of the node begin, but do not end, so that a burst keeps waiting.
class DeletionOrderTest : public ::testing::Test {
 protected:
  DeletionOrderTest() {
    farm_.feed(0, ScanFinished{1});
    for (const char* directory : {"site", "site/old", "site/new"}) {
      farm_.machines[0].disk->app_make_directory(directory);
      farm_.observe(0, directory);
      for (std::size_t n = 0; n < kFiles; ++n)
        farm_.upload(0, directory + ('/' + std::to_string(n)), "bytes");
    }
    farm_.run();
    farm_.machines[0].blind = true;
  }

  // Reports the paths from PREFIX0 on.
  void report(EventKind kind, const std::string& prefix, std::size_t count) {
    std::vector<WatchEvent> events;
    for (std::size_t n = 0; n < count; ++n) {
      events.push_back({kind, prefix + std::to_string(n), {}, false, false, {}});
      if (kind == EventKind::closed_write) events.back().file_bytes = 200'000;
    }
    farm_.feed(0, PathsChanged{1, events});
  }
  void report_removal(const std::string& path, bool is_directory = false) {
    farm_.feed(0, PathsChanged{1, {{EventKind::vanished, path, {}, is_directory, false, {}}}});
  }
  std::size_t unread(const std::string& directory) {
    return farm_.machines[0].replica->path_table(1)->reads_below(directory).size();
  }
  // Ends the reads in the order in which they have begun, until the files of site/old are gone from
  // the index.
  void publish_deletions() {
    const auto files = [this] { return farm_.machines[0].index->counts(1).files; };
    while (files() > 2 * kFiles && !farm_.machines[0].reads.empty()) farm_.read_once(0);
    EXPECT_EQ(files(), 2 * kFiles);
  }
  void delete_files(const std::string& prefix, std::size_t count) {
    for (std::size_t n = 0; n < count; ++n)
      farm_.machines[0].disk->app_remove(prefix + std::to_string(n));
    report(EventKind::vanished, prefix, count);
  }
  // Leaves a long queue of bulk reads, and no ordinary one.
  void write_burst() {
    report(EventKind::closed_write, "site/new/copy", 200);
    for (int n = 0; n < 80; ++n) farm_.read_once(0);
  }

  testing::ReplicaFarm farm_{1};
};

TEST_F(DeletionOrderTest, ManyDeletionsOvertakeABurst) {
  write_burst();
  delete_files("site/old/", kFiles);
  publish_deletions();
  EXPECT_GT(unread("site/new"), 100u);
}

TEST_F(DeletionOrderTest, DeletionsOvertakeABurstIfTheirDirectoryIsMadeAgain) {
  write_burst();
  delete_files("site/old/", kFiles);
  report_removal("site/old", true);
  farm_.feed(0, PathsChanged{1, {{EventKind::arrived, "site/old", {}, true, false, {}}}});
  publish_deletions();
  EXPECT_GT(unread("site/new"), 100u);
}

TEST_F(DeletionOrderTest, SteadyDeletionsOvertakeABurstInTheirOwnDirectory) {
  write_burst();
  for (std::size_t n = 0; n < 100; ++n) {
    const std::string path = "site/new/" + std::to_string(n);
    farm_.machines[0].disk->app_remove(path);
    report_removal(path);
    const auto read = farm_.take_read(0, path);
    ASSERT_TRUE(read) << path;
    farm_.feed(0, Observed{1, farm_.machines[0].folder->observe(path, read->known)});
  }
}

TEST_F(DeletionOrderTest, AnUploadOvertakesManyDeletionsInItsOwnDirectory) {
  delete_files("site/old/", kFiles);
  EXPECT_FALSE(farm_.holds_back(0, "site/old/photo"));
}

}  // namespace
}  // namespace syncline::deletion_order_cases
