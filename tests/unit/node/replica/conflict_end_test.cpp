// A conflict at a path that is deleted ends by itself. One at a live file stays open.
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

TEST_F(ConflictEndTest, ItStaysOpenAtALiveFile) {
  make_conflict();
  write("p", 'x');
  pass(kRetentionMs);
  EXPECT_EQ(open_conflicts(), 2u);
}

TEST_F(ConflictEndTest, ARenameIsNoDeletion) {
  make_conflict();
  write("q", 'w');
  remove("p");
  EXPECT_EQ(open_conflicts(), 2u);
}

TEST_F(ConflictEndTest, ItStaysOpenWithoutAHistory) {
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

}  // namespace
}  // namespace syncline::history_cases
