// A version that only repeats the bytes of another neither loses them nor undoes their removal.
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::revision_cases {
namespace {

class RevisionTest : public ::testing::Test, public ReplicaFarm {
 protected:
  RevisionTest() : ReplicaFarm(3, true) {
    for (std::size_t n = 0; n < 3; ++n) feed(n, ScanFinished{1});
  }
  MemoryFileSystem& disk(std::size_t n) { return *machines[n].disk; }
  Record live(std::size_t n, const std::string& path) {
    return machines[n].index->get(1, path).value().live.value();
  }
  void settle() {
    for (int i = 0; i < 30; ++i) advance(200);
  }
  void chmod(std::size_t n, const std::string& path, std::uint32_t mode) {
    advance(1000);
    disk(n).app_chmod(path, mode);
    observe(n, path);
  }
  // All nodes have the file "a" with mode 644. Then node 2 is cut off.
  void share_and_split() {
    link_all();
    upload(0, "a", "first");
    settle();
    cut(0, 2);
    cut(1, 2);
  }
  void expect_after_the_split(const std::string& bytes, std::uint32_t mode,
                              unsigned conflicts = 0) {
    link(0, 2);
    link(1, 2);
    settle();
    for (std::size_t n = 0; n < 3; ++n) {
      EXPECT_EQ(shown(n, "a"), bytes) << "node " << n;
      EXPECT_EQ(disk(n).app_stat("a").value_or(FileStat{}).mode, mode) << "node " << n;
      EXPECT_EQ(machines[n].index->counts(1).open_conflicts, conflicts) << "node " << n;
    }
  }
  bool lists(std::size_t n, const Record& loser) {
    const auto conflict = machines[n].index->conflict(1, loser.path, loser.dot);
    return conflict && !conflict->resolved;
  }
};

TEST_F(RevisionTest, NoNumberOfChmodsBeatsARemovalThatAScanHasFound) {
  share_and_split();
  restart(1);
  disk(1).app_remove("a");
  observe(1, "a");
  feed(1, ScanFinished{1});
  link(0, 1);
  for (std::uint32_t i = 0; i < 50; ++i) chmod(2, "a", 0600 + i);
  expect_after_the_split("(nothing)", 0);
}

TEST_F(RevisionTest, TheSameChmodOnTwoNodesNeedsNoJob) {
  link_all();
  upload(0, "a", "first");
  settle();
  machines[0].slow = machines[1].slow = true;
  for (std::size_t n : {0u, 1u}) {
    disk(n).app_chmod("a", 0600);
    observe(n, "a");
  }
  run();
  EXPECT_EQ(live(0, "a"), live(1, "a"));
  for (std::size_t n : {0u, 1u}) EXPECT_EQ(machines[n].index->counts(1).pending, 0u);
}

TEST_F(RevisionTest, AProbeThatOvertakesALosingChmodIsAnswered) {
  link_all();
  upload(0, "a", "first");
  settle();
  held = [](const Packet& packet) { return packet.is<Entries>(); };
  chmod(0, "a", 0600);
  chmod(1, "a", 0600);
  const auto wait = machines[0].replica->start_wait(1, "a", WaitGoal{}, now());
  ASSERT_TRUE(wait);
  advance(10);
  ASSERT_FALSE(machines[0].replica->wait_state(*wait).done);
  held = nullptr;
  advance(10);
  EXPECT_TRUE(machines[0].replica->wait_state(*wait).done);
}

TEST_F(RevisionTest, AChmodThatAPeerHasPublishedIsNotPublishedAgain) {
  link_all();
  upload(0, "a", "first");
  settle();
  disk(1).app_chmod("a", 0600);
  chmod(0, "a", 0600);
  const Dot first = live(0, "a").dot;
  settle();
  for (std::size_t n = 0; n < 3; ++n) {
    EXPECT_EQ(live(n, "a").dot, first);
    EXPECT_EQ(machines[n].index->counts(1).pending, 0u);
  }
}

TEST_F(RevisionTest, ChmodsThatSpoilEachOthersAppliesCauseNoRead) {
  link_all();
  upload(0, "a", "first");
  settle();
  machines[1].blind = true;
  disk(1).app_chmod("a", 0600);
  for (const std::uint32_t mode : {0640u, 0660u, 0664u}) chmod(0, "a", mode);
  run();
  ASSERT_EQ(machines[1].reads.size(), 1u);
  EXPECT_TRUE(machines[1].reads.front().request.only_attributes);
}

TEST_F(RevisionTest, AChmodDoesNotWidenAccessToAConcurrentEdit) {
  share_and_split();
  upload(0, "a", "second");
  chmod(2, "a", 0666);
  expect_after_the_split("second", 0644);
}

TEST_F(RevisionTest, AChmodRestrictsAnEarlierConcurrentEdit) {
  share_and_split();
  upload(0, "a", "second");
  chmod(2, "a", 0600);
  expect_after_the_split("second", 0600);
}

TEST_F(RevisionTest, AChmodRestrictsALaterEditEvenAfterAnotherChmod) {
  share_and_split();
  chmod(2, "a", 0600);
  chmod(2, "a", 0400);
  advance(1000);
  upload(0, "a", "second");
  expect_after_the_split("second", 0400);
}

TEST_F(RevisionTest, ConcurrentChmodsAreJoined) {
  share_and_split();
  chmod(0, "a", 0700);
  chmod(2, "a", 0664);
  expect_after_the_split("first", 0720);
}

TEST_F(RevisionTest, ARestrictionThatWasLiftedDoesNotReturn) {
  link_all();
  upload(0, "a", "first");
  chmod(0, "a", 0600);
  settle();
  cut(0, 2);
  cut(1, 2);
  chmod(0, "a", 0644);
  advance(1000);
  disk(2).app_set_mtime("a", 1000);
  observe(2, "a");
  expect_after_the_split("first", 0644);
}

TEST_F(RevisionTest, ALosingEditIsListedOnceAfterAChmod) {
  share_and_split();
  upload(2, "a", "second");
  advance(1000);
  upload(0, "a", "third");
  chmod(2, "a", 0600);
  expect_after_the_split("third", 0600, 1);
}

TEST_F(RevisionTest, AFileThatGivesWayToADirectoryIsListedAfterAChmod) {
  link_all();
  disk(0).app_make_directory("d");
  observe(0, "d");
  settle();
  cut(0, 2);
  cut(1, 2);
  disk(0).app_remove("d");
  upload(0, "d", "file");
  chmod(0, "d", 0600);
  upload(2, "d/f", "entry");
  link(0, 2);
  link(1, 2);
  settle();
  for (std::size_t n = 0; n < 3; ++n) {
    EXPECT_EQ(shown(n, "d/f"), "entry") << "node " << n;
    EXPECT_EQ(machines[n].index->counts(1).open_conflicts, 1u) << "node " << n;
  }
}

// If nodes 0 and 1 were evicted in the middle, node 2 would have the only copy.
TEST_F(RevisionTest, AConflictStaysUntilTheVersionThatRepeatsItHasArrived) {
  link(0, 1);
  upload(0, "a", "first");
  settle();
  cut(0, 1);
  const Record first = live(0, "a");
  upload(2, "a", "second");
  link(1, 2);
  settle();
  ASSERT_TRUE(lists(2, first));

  advance(1000);
  disk(0).app_replace("a", "first");
  observe(0, "a");
  withhold_log(first.dot.actor, 2);
  link(0, 1);
  settle();
  ASSERT_EQ(shown(1, "a") + shown(2, "a"), "firstsecond");
  EXPECT_TRUE(lists(2, first));

  held = nullptr;
  settle();
  EXPECT_EQ(shown(2, "a"), "first");
  for (std::size_t n = 0; n < 3; ++n) EXPECT_FALSE(lists(n, first)) << "node " << n;
}

TEST_F(RevisionTest, ARemovalWhileTheNodeWasDownWinsOverAnUndoneRevival) {
  link_all();
  disk(0).app_make_directory("d");
  observe(0, "d");
  upload(0, "d/f", "entry");
  settle();
  cut(0, 2);
  cut(1, 2);
  disk(1).app_remove("d/f");
  observe(1, "d/f");
  settle();
  disk(0).app_remove("d");
  upload(0, "d", "file");
  settle();
  const Record original = live(0, "d");
  restart(1);
  disk(1).app_remove("d");
  observe(1, "d");
  feed(1, ScanFinished{1});

  // Node 2 hears of the file before it hears that d/f is gone, and revives the directory.
  withhold_log(live(0, "d/f").dot.actor, 2);
  link(0, 2);
  advance(100);
  ASSERT_GT(live(0, "d").hlc, original.hlc.next());

  held = nullptr;
  link(0, 1);
  link(1, 2);
  settle();
  for (std::size_t n = 0; n < 3; ++n) {
    EXPECT_FALSE(disk(n).app_stat("d")) << "node " << n;
    EXPECT_EQ(machines[n].index->counts(1).open_conflicts, 0u) << "node " << n;
  }
}

TEST_F(RevisionTest, AnOfflineRemovalLosesToAnOfflineEditByAClockThatIsBehind) {
  machines[0].ahead_ms = 20'000;
  link_all();
  upload(0, "a", "first");
  settle();
  restart(1);
  restart(2);
  disk(1).app_write("a", "edit");
  disk(2).app_remove("a");
  advance(1000);
  for (std::size_t n : {1u, 2u}) {
    observe(n, "a");
    feed(n, ScanFinished{1});
  }
  link_all();
  settle();
  for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(shown(n, "a"), "edit") << "node " << n;
}

}  // namespace
}  // namespace syncline::testing::revision_cases
