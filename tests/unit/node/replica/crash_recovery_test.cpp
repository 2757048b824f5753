// The result of an apply is never published as a local change, even if seen early or after a kill.
#include <gtest/gtest.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::crash_recovery_cases {
namespace {

using Farm = testing::ReplicaFarm;

class MadeParentTest : public ::testing::Test {
 protected:
  MadeParentTest() {
    // If node 0 could read its log back, it would notice the missing entry and write it again.
    farm_.held = [](const Farm::Packet& packet) { return packet.from == 0 && packet.is<Need>(); };
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    farm_.machines[1].slow = true;
    farm_.machines[0].disk->app_make_directory("d");
    farm_.machines[0].blind = true;
    farm_.upload(0, "d/f", "one");
    // The directory's record does not come, as if the log had been compacted.
    Bytes& push = farm_.packets.back().message;
    auto entries = std::get<Entries>(*decode(push));
    std::erase_if(entries.items,
                  [](const auto& item) { return std::get<Record>(item.entry).path == "d"; });
    push = encode(entries);
    farm_.run();
  }
  void expect_nobodys() {
    farm_.machines[1].slow = false;
    farm_.run();
    for (int i = 0; i < 3; ++i) farm_.advance(1000);
    const auto entry = farm_.machines[1].index->get(1, "d");
    ASSERT_TRUE(entry && entry->disk);
    EXPECT_FALSE(entry->live);
    EXPECT_EQ(entry->disk->dot.seq, 0u);
  }
  Farm farm_{2};
};

TEST_F(MadeParentTest, IsNotPublishedIfSeenBeforeTheApplyFinishes) {
  ASSERT_EQ(farm_.shown(1, "d/f"), "one");
  farm_.observe(1, "d");
  expect_nobodys();
}

TEST_F(MadeParentTest, IsNotPublishedIfSeenAfterAKillAndAfterItsChild) {
  farm_.restart(1);
  farm_.machines[1].slow = false;
  for (const char* path : {"d/f", "d"}) farm_.observe(1, path);
  farm_.feed(1, ScanFinished{1});
  farm_.link(0, 1);
  farm_.run();
  expect_nobodys();
}

// After a kill during an apply, it is unknown which version an application has overwritten.
TEST(KilledTest, ALargeEditAfterAnInterruptedApplyHasNoDeltaBase) {
  Farm farm(2);
  for (std::size_t n : {0u, 1u}) farm.feed(n, ScanFinished{1});
  farm.link_all();
  const auto large = [](char c) { return std::string(512 << 10, c); };
  farm.upload(0, "p", large('1'));
  farm.run();
  farm.advance(1000);
  ASSERT_EQ(farm.shown(1, "p"), large('1'));
  const Hash128 first = farm.machines[1].index->get(1, "p")->live->content.hash;
  ASSERT_TRUE(farm.machines[1].index->signature(first));
  farm.upload(0, "p", large('1') + "2");
  bool applying = false;
  for (int i = 0; i < 100 && !applying; ++i) {  // until the apply has been made, and not been told
    farm.machines[1].slow = true;
    farm.run();
    applying = farm.shown(1, "p") != large('1');
    if (!applying && !farm.machines[1].done.empty()) {
      const FileDone done = farm.machines[1].done.front();
      farm.machines[1].done.pop_front();
      farm.feed(1, done);
    }
  }
  ASSERT_TRUE(applying);
  farm.restart(1);
  farm.machines[1].slow = false;
  farm.machines[1].disk->app_write("p", large('3'));
  farm.observe(1, "p");
  farm.feed(1, ScanFinished{1});
  farm.run();
  const auto entry = farm.machines[1].index->get(1, "p");
  ASSERT_TRUE(entry && entry->disk && entry->live);
  EXPECT_NE(entry->disk->state.content.hash, first);
  EXPECT_NE(entry->live->content.hash, first);
  EXPECT_TRUE(entry->live->base.is_zero());
}

// Node 1 gets "one", but its acknowledgement is lost. Node 0 overwrites the file and is killed.
// Returns the conflicts that node 0 lists once they have met again.
std::vector<Conflict> conflicts_after_overwrites(const std::vector<std::string>& versions,
                                                 const HistoryPolicy& history) {
  Farm farm(2);
  farm.history = history;
  farm.restart(0);
  for (std::size_t n : {0u, 1u}) farm.feed(n, ScanFinished{1});
  farm.link_all();
  farm.held = [](const Farm::Packet& packet) { return packet.to == 0; };
  farm.upload(0, "p", "one");
  farm.run();
  EXPECT_EQ(farm.shown(1, "p"), "one");
  farm.cut(0, 1);
  farm.held = nullptr;
  for (const std::string& bytes : versions) farm.upload(0, "p", bytes);
  farm.run();
  farm.restart(0);
  farm.feed(0, ScanFinished{1});
  farm.link_all();
  for (int i = 0; i < 5; ++i) farm.advance(1000);
  for (std::size_t n : {0u, 1u}) EXPECT_EQ(farm.shown(n, "p"), versions.back());
  return farm.machines[0].index->conflicts_of(1, "p");
}

TEST(KilledTest, OneOverwriteOfAnUnacknowledgedVersionIsNoConflict) {
  EXPECT_TRUE(conflicts_after_overwrites({"two"}, kNoHistory).empty());
}

TEST(KilledTest, TwoOverwritesOfAnUnacknowledgedVersionAreNoConflict) {
  EXPECT_TRUE(conflicts_after_overwrites({"two", "three"}, HistoryPolicy{}).empty());
}

// See KNOWN.md, "Two different events leave the same traces".
TEST(ExpectedFailure, WithoutHistoryAKillListsANeedlessConflict) {
  const auto conflicts = conflicts_after_overwrites({"two", "three"}, kNoHistory);
  ASSERT_EQ(conflicts.size(), 1u);
  EXPECT_FALSE(conflicts[0].resolved);
}

}  // namespace
}  // namespace syncline::crash_recovery_cases
