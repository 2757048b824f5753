// A change counts from the watcher's report, however late the node reads it.
#include <gtest/gtest.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::report_time_cases {
namespace {

using EventKind = WatchEvent::Kind;

// The reads of node 0 wait until the test asks for the winner.
class ReportTimeTest : public ::testing::Test {
 protected:
  ReportTimeTest() {
    for (std::size_t n = 0; n < 2; ++n) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    farm_.upload(1, "a", "old");
    farm_.advance(1000);
    farm_.machines[0].blind = true;
  }

  MemoryFileSystem& disk(std::size_t n) { return *farm_.machines[n].disk; }
  void report(EventKind kind, const std::string& path, bool is_subtree = false) {
    farm_.feed(0, PathsChanged{1, {{kind, path, {}, is_subtree, is_subtree, {}, false, true}}});
    farm_.advance(1000);
  }
  void write_unread(const std::string& path, const std::string& bytes) {
    disk(0).app_write(path, bytes);
    report(EventKind::closed_write, path);
  }
  void write_on_peer(const std::string& path) {
    farm_.upload(1, path, "peer's");
    farm_.advance(1000);
  }
  void remove_on_peer(const std::string& path) {
    disk(1).app_remove(path);
    farm_.observe(1, path);
    farm_.advance(1000);
  }
  std::string winner(const std::string& path) {
    farm_.machines[0].blind = false;
    for (int second = 0; second < 10; ++second) farm_.advance(1000);
    EXPECT_EQ(farm_.shown(0, path), farm_.shown(1, path));
    return farm_.shown(1, path);
  }
  std::uint64_t conflicts() { return farm_.machines[1].index->counts(1).open_conflicts; }

  testing::ReplicaFarm farm_{2, true};
};

TEST_F(ReportTimeTest, ALaterEditWins) {
  write_unread("a", "unread");
  write_on_peer("a");
  EXPECT_EQ(winner("a"), "peer's");
  EXPECT_EQ(conflicts(), 1u);
}

TEST_F(ReportTimeTest, ALaterDeletionWins) {
  write_unread("a", "unread");
  remove_on_peer("a");
  EXPECT_EQ(winner("a"), "(nothing)");
  EXPECT_EQ(conflicts(), 1u);
}

TEST_F(ReportTimeTest, ALaterDeletionWinsAgainstANewFile) {
  write_unread("new", "unread");
  write_on_peer("new");
  remove_on_peer("new");
  EXPECT_EQ(winner("new"), "(nothing)");
  EXPECT_EQ(conflicts(), 1u);
}

TEST_F(ReportTimeTest, AChmodDoesNotMakeAWriteLater) {
  write_unread("a", "unread");
  write_on_peer("a");
  disk(0).app_chmod("a", 0664);
  report(EventKind::attributes, "a");
  EXPECT_EQ(winner("a"), "peer's");
}

TEST_F(ReportTimeTest, AFileInAMovedDirectoryCountsFromTheMove) {
  for (std::size_t n = 0; n < 2; ++n) disk(n).app_make_directory("d");
  for (const char* path : {"d/before", "d/after"}) disk(0).app_write(path, "moved");
  farm_.advance(1000);
  write_on_peer("d/before");
  report(EventKind::arrived, "d", true);
  write_on_peer("d/after");
  EXPECT_EQ(winner("d/before"), "moved");
  EXPECT_EQ(winner("d/after"), "peer's");
}

TEST_F(ReportTimeTest, ADeletionKeepsItsDateForMinutes) {
  disk(0).app_remove("a");
  report(EventKind::vanished, "a");
  write_on_peer("a");
  farm_.advance(120'000);
  EXPECT_EQ(winner("a"), "peer's");
}

// A peer's version that finds the file missing asks for a read, and so does a web request.
TEST_F(ReportTimeTest, AWaitingDeletionKeepsItsDateIfThePathIsAskedFor) {
  farm_.machines[0].blind = false;
  for (int n = 0; n < 400; ++n) farm_.upload(1, "old" + std::to_string(n), "old");
  farm_.advance(1000);
  farm_.machines[0].blind = true;
  std::vector<WatchEvent> events;
  for (int n = 0; n < 200; ++n) {
    events.push_back({EventKind::closed_write, "new" + std::to_string(n), {}, false, false, {}});
    events.back().file_bytes = 200'000;
  }
  for (int n = 0; n < 400; ++n) {
    disk(0).app_remove("old" + std::to_string(n));
    events.push_back({EventKind::vanished, "old" + std::to_string(n), {}, false, false, {}});
  }
  farm_.feed(0, PathsChanged{1, events});
  farm_.advance(120'000);
  write_on_peer("old399");
  EXPECT_EQ(winner("old399"), "peer's");
}

TEST_F(ReportTimeTest, TheLastOfSeveralWritesCounts) {
  write_unread("a", "first");
  write_on_peer("a");
  write_unread("a", "last");
  EXPECT_EQ(winner("a"), "last");
}

TEST_F(ReportTimeTest, AWriteThatIsReadBeforeItsReportDoesNotGetAnOlderDate) {
  write_unread("a", "first");
  write_on_peer("a");
  disk(0).app_write("a", "last");
  EXPECT_EQ(winner("a"), "last");
}

TEST_F(ReportTimeTest, AWriteBeatsTheVersionItReplacedEvenIfItsClockIsBehind) {
  farm_.machines[1].ahead_ms = 30'000;
  write_on_peer("b");
  write_on_peer("a");
  remove_on_peer("b");
  for (const char* path : {"a", "b"}) write_unread(path, "unread");
  for (const char* path : {"a", "b"}) EXPECT_EQ(winner(path), "unread");
  EXPECT_EQ(conflicts(), 0u);
}

}  // namespace
}  // namespace syncline::report_time_cases
