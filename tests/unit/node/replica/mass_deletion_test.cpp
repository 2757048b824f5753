// A mass deletion waits behind the files that were written before it, and a single one does not.
#include <gtest/gtest.h>

#include "tests/unit/node/replica/history_fixture.h"

namespace syncline::mass_deletion_cases {
namespace {

using EventKind = WatchEvent::Kind;
constexpr std::size_t kFiles = 40;

// The reads of the node begin, but do not end, so that a burst keeps waiting.
class MassDeletionTest : public ::testing::Test {
 protected:
  MassDeletionTest() {
    farm_.feed(0, ScanFinished{1});
    for (const char* directory : {"site", "site/old", "site/new", "site/sessions"}) {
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
  std::size_t begun(const std::string& prefix) {
    const auto matches = [&](const auto& read) { return read.request.path.starts_with(prefix); };
    return static_cast<std::size_t>(std::ranges::count_if(farm_.machines[0].reads, matches));
  }
  // Leaves a long queue of bulk reads, and no ordinary one.
  void write_burst() {
    report(EventKind::closed_write, "site/new/copy", 200);
    for (int n = 0; n < 80; ++n) farm_.read_once(0);
  }

  testing::ReplicaFarm farm_{1};
};

TEST_F(MassDeletionTest, DeletionsAndTheirDirectoryWaitBehindABurst) {
  write_burst();
  report(EventKind::vanished, "site/old/", kFiles);
  farm_.advance(1000);
  report_removal("site/old", true);
  EXPECT_EQ(begun("site/old"), 0u);
}

TEST_F(MassDeletionTest, DeletionsKeepWaitingIfTheirDirectoryIsRecreated) {
  write_burst();
  report(EventKind::vanished, "site/old/", kFiles);
  report_removal("site/old", true);
  farm_.feed(0, PathsChanged{1, {{EventKind::arrived, "site/old", {}, true, false, {}}}});
  farm_.advance(1000);
  EXPECT_TRUE(farm_.take_read(0, "site/old")) << "new uploads need its permissions";
  EXPECT_EQ(begun("site/old"), 0u);
}

TEST_F(MassDeletionTest, ASymlinkThatReplacesTheDirectoryWaitsToo) {
  write_burst();
  report(EventKind::vanished, "site/old/", kFiles);
  report_removal("site/old", true);
  for (const EventKind kind : {EventKind::created, EventKind::attributes})
    farm_.feed(0, PathsChanged{1, {{kind, "site/old", {}, false, false, {}}}});
  farm_.advance(1000);
  EXPECT_EQ(begun("site/old"), 0u);
}

TEST_F(MassDeletionTest, DeletionsWaitForCopiesThatAreTooFewForABurst) {
  report(EventKind::closed_write, "site/new/copy", 30);
  report(EventKind::vanished, "site/old/", kFiles);
  EXPECT_EQ(begun("site/old"), 0u);
}

TEST_F(MassDeletionTest, DeletionsBeginAtOnceIfNothingElseWaits) {
  report(EventKind::vanished, "site/old/", kFiles);
  EXPECT_EQ(begun("site/old"), kFiles);
}

TEST_F(MassDeletionTest, ALogoutAndAnUploadUnderADeletedNameOvertakeTheDeletions) {
  write_burst();
  report(EventKind::vanished, "site/old/", kFiles);
  report_removal("site/sessions/0");
  EXPECT_EQ(begun("site/sessions"), 1u);
  EXPECT_FALSE(farm_.holds_back(0, "site/old/39"));
}

TEST_F(MassDeletionTest, SteadySingleDeletionsOvertakeABurstInAnotherDirectory) {
  write_burst();
  for (std::size_t n = 0; n < kFiles; ++n) {
    const std::string path = "site/sessions/" + std::to_string(n);
    report_removal(path);
    EXPECT_TRUE(farm_.take_read(0, path)) << path;
    farm_.advance(25);
  }
}

TEST_F(MassDeletionTest, OnlyAFewSingleDeletionsOvertakeABurstInTheirOwnDirectory) {
  write_burst();
  for (std::size_t n = 0; n < kFiles; ++n) {
    const std::string path = "site/new/" + std::to_string(n);
    report_removal(path);
    EXPECT_EQ(farm_.take_read(0, path).has_value(), n < QueueLimits{}.burst_reads / 2) << path;
    farm_.advance(25);
  }
}

struct WaitingDeletionTest : history_cases::HistoryTest {
  // Node 0 writes a burst and deletes all other files, and reads nothing until the rewind has
  // begun.
  void expect_undone_by(std::size_t node) {
    start();
    auto& writer = farm.machines[0];
    for (std::size_t n = 0; n < kFiles; ++n) farm.upload(0, std::to_string(n), std::to_string(n));
    const HistoryOrder order{.what = HistoryOrder::What::rewind, .at_ms = mark()};
    pass(10);
    writer.blind = true;
    std::vector<WatchEvent> events;
    for (int n = 0; n < 30; ++n) {
      events.push_back({EventKind::closed_write, "new" + std::to_string(n), {}, false, false, {}});
      events.back().file_bytes = 200'000;
    }
    for (std::size_t n = 0; n < kFiles; ++n) {
      writer.disk->app_remove(std::to_string(n));
      events.push_back({EventKind::vanished, std::to_string(n), {}, false, false, {}});
    }
    farm.feed(0, PathsChanged{1, events});
    pass(10);
    ASSERT_TRUE(farm.machines[node].replica->start_history(order, farm.now()));
    pass(10);
    writer.blind = false;
    for (int n = 0; n < 5; ++n) pass(10);
    for (const auto& machine : farm.machines) EXPECT_EQ(machine.index->counts(1).files, kFiles);
  }
};

TEST_F(WaitingDeletionTest, IsUndoneByARewindOnItsOwnServer) { expect_undone_by(0); }
TEST_F(WaitingDeletionTest, IsUndoneByARewindOnAnotherServer) { expect_undone_by(1); }

}  // namespace
}  // namespace syncline::mass_deletion_cases
