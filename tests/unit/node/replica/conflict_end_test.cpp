// A conflict at a path that is deleted ends by itself. One at a live file stays open, unless that
// file has many newer ones, or has the losing bytes again.
#include "tests/unit/node/replica/history_fixture.h"

namespace syncline::history_cases {
namespace {

class ConflictEndTest : public HistoryTest {
 protected:
  static constexpr std::uint64_t kRetentionMs = 7 * 24 * kHourMs + kHourMs;

  // Node 1 writes the loser 'l' at "p". Then `win` changes that path on node 0.
  void make_conflict(const std::function<void()>& win, const HistoryPolicy& policy = {}) {
    start(policy);
    write("p", 'a');
    farm.cut(0, 1);
    farm.upload(1, "p", bytes('l'));
    pass(10);
    win();
    farm.link_all();
    pass(10);
    ASSERT_EQ(open_conflicts(), 2u);
  }
  void make_conflict(const HistoryPolicy& policy = {}) {
    make_conflict([this] { write("p", 'w'); }, policy);
  }
  // Both nodes write the path at once, and node 1 loses with each of these letters.
  void lose_repeatedly(std::string_view letters, std::size_t size = kFileBytes,
                       const std::string& path = "log") {
    for (const char letter : letters) {
      farm.cut(0, 1);
      farm.upload(1, path, std::string(size, letter));
      pass(10);
      farm.upload(0, path, std::string(1, letter));
      farm.link_all();
      pass(10);
    }
    pass(10'000);
  }
  // Counts those of both nodes.
  std::uint64_t open_conflicts() {
    return farm.machines[0].index->counts(1).open_conflicts +
           farm.machines[1].index->counts(1).open_conflicts;
  }
};

TEST_F(ConflictEndTest, DeletingTheFileMovesTheLoserIntoTheHistory) {
  make_conflict();
  remove("p");
  EXPECT_EQ(open_conflicts(), 0u);
  pass(kHourMs);
  EXPECT_EQ(kept(), "lw");
  pass(kRetentionMs);
  EXPECT_EQ(kept(), "");
}

TEST_F(ConflictEndTest, AConflictStaysOpenWhileTheFileExists) {
  make_conflict();
  write("p", 'x');
  pass(kRetentionMs);
  EXPECT_EQ(open_conflicts(), 2u);
}

TEST_F(ConflictEndTest, AConflictEndsWhenItsLosingBytesAreWrittenAgain) {
  make_conflict(kNoHistory);
  write("elsewhere", 'l');
  EXPECT_EQ(open_conflicts(), 2u);
  write("p", 'l');
  EXPECT_EQ(open_conflicts(), 0u);
  EXPECT_TRUE(farm.shown(1, "p") == bytes('l'));
}

TEST_F(ThreeHistoriesTest, AConflictEndsIfItsLosingBytesWereWrittenAgainBeforeItWasKnown) {
  start();
  farm.cut(0, 1);
  farm.cut(2, 1);
  farm.upload(1, "p", bytes('l'));
  pass(10);
  write("p", 'w');
  farm.cut(0, 2);
  farm.link(1, 2);
  write("p", 'l');
  ASSERT_EQ(farm.machines[2].index->counts(1).open_conflicts, 1u);
  farm.link(0, 1);
  farm.link(0, 2);
  pass(10);
  for (const auto& machine : farm.machines) EXPECT_EQ(machine.index->counts(1).open_conflicts, 0u);
}

TEST_F(ConflictEndTest, AConflictEndsWhenItsLoserIsRestoredFromTheHistory) {
  start();
  write("p", 'l');
  const std::uint64_t before = mark();
  write("p", 'a');
  lose_repeatedly("l", kFileBytes, "p");
  ASSERT_EQ(open_conflicts(), 2u);
  EXPECT_EQ(run({.what = What::rewind, .at_ms = before}).reverted, 1u);
  pass(10);
  EXPECT_EQ(open_conflicts(), 0u);
  EXPECT_TRUE(farm.shown(1, "p") == bytes('l'));
}

TEST_F(ConflictEndTest, ALoserOutlastsShortLivedVersions) {
  set_quota(3);
  make_conflict();
  remove("p");
  for (const char letter : {'b', 'c', 'd'}) {
    write(std::string(1, letter), letter);
    remove(std::string(1, letter));
  }
  EXPECT_EQ(kept(), "cdl");
}

TEST_F(ConflictEndTest, AFullDiskDropsALoserOnlyIfTheHistoryIsLarge) {
  set_quota(100);
  make_conflict();
  remove("p");
  pass(10'000);
  disk().space_left(0);
  pass(60'000);
  EXPECT_EQ(kept(), "l");
  set_quota(2);
  disk().space_left(0);
  pass(60'000);
  EXPECT_EQ(kept(), "");
}

TEST_F(ConflictEndTest, TheLosersOfASharedLogPushOutNoDeletedUpload) {
  set_quota(4);
  start();
  write("upload", 'z');
  remove("upload");
  lose_repeatedly("abcdefghijkl");
  EXPECT_THAT(kept(), ::testing::EndsWith("z"));
}

TEST_F(ConflictEndTest, ARenameIsNoDeletion) {
  make_conflict();
  write("q", 'w');
  remove("p");
  EXPECT_EQ(open_conflicts(), 2u);
}

TEST_F(ConflictEndTest, WithoutAHistoryAConflictStaysOpenAfterADeletion) {
  make_conflict(HistoryPolicy{.days = 0});
  remove("p");
  EXPECT_EQ(open_conflicts(), 2u);
}

TEST_F(ConflictEndTest, AnEditThatHasLostToADeletionIsListedForTheRetention) {
  make_conflict([this] { remove("p"); });
  pass(kRetentionMs / 2);
  EXPECT_EQ(open_conflicts(), 2u);
  pass(kRetentionMs / 2);
  EXPECT_EQ(open_conflicts(), 0u);
  pass(kHourMs);
  EXPECT_EQ(kept(), "l");
}

TEST_F(ConflictEndTest, OlderConflictsOfAPathFallUnderTheQuota) {
  make_conflict();
  lose_repeatedly("bcdefg");
  EXPECT_EQ(open_conflicts(), 2 * (1 + 3u)) << "the conflict of the other path stays";
  EXPECT_EQ(kept(), "bcd");
  set_quota(2);
  pass(kHourMs);
  EXPECT_THAT(kept(), ::testing::AnyOf("d", "cd"));
  EXPECT_THAT(summary().alarms, ::testing::IsEmpty());
}

TEST_F(ConflictEndTest, WithoutAHistoryOnlyLargeConflictsPushOlderOnesOut) {
  start(kNoHistory);
  lose_repeatedly("bcdef");
  EXPECT_EQ(open_conflicts(), 2 * 5u);
  lose_repeatedly("g", 16 << 20);
  EXPECT_EQ(open_conflicts(), 2 * 3u);
}

TEST_F(ConflictEndTest, WithoutAHistoryAPathKeepsAtMost64SmallLosers) {
  start(kNoHistory);
  std::string letters;
  for (char letter = 1; letter <= 70; ++letter) letters += letter;
  lose_repeatedly(letters, 2);
  EXPECT_EQ(open_conflicts(), 2 * 64u);
}

struct FiveWritersTest : HistoryTest {
  FiveWritersTest() : HistoryTest(5) {}
};

TEST_F(FiveWritersTest, AllLosersOfOneRaceStayOpen) {
  start();
  for (const char first : {'a', 'k'}) {
    for (std::size_t n = 0; n < 5; ++n)
      farm.upload(n, "p", bytes(static_cast<char>(first + static_cast<int>(n))));
    pass(10);
    for (const auto& machine : farm.machines)
      EXPECT_EQ(machine.index->counts(1).open_conflicts, 4u);
  }
}

}  // namespace
}  // namespace syncline::history_cases
