// A node whose clock is ahead of all others publishes no local changes.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/unit/node/replica/farm.h"

namespace syncline::clock_cases {
namespace {

using Farm = testing::ReplicaFarm;

constexpr std::uint64_t kFarMs = 10 * limits::clock_ahead_ms;

// Both peers of node 0 have the same clock.
void say_hello(Farm& farm, std::uint64_t wall_ms) {
  for (const std::size_t n : {1U, 2U}) {
    const Hello hello{kProtocolVersion, "n" + std::to_string(n), wall_ms, {}, false, {}};
    farm.feed(0, Received{Farm::node(n), encode(hello)});
  }
}

void greet(Farm& farm, std::uint64_t wall_ms) {
  for (const std::size_t n : {1U, 2U}) farm.feed(0, LinkUp{Farm::node(n)});
  say_hello(farm, wall_ms);
}

TEST(ClockTest, AScanWhileStoppedForTheClockDoesNotCountAsTheFirstScan) {
  Farm farm(3);
  greet(farm, farm.now().wall_ms - 10 * limits::clock_ahead_ms);
  farm.upload(0, "p", "not taken");
  farm.feed(0, ScanFinished{1});
  farm.feed(0, LinkDown{Farm::node(1)});
  greet(farm, farm.now().wall_ms);
  EXPECT_EQ(farm.machines[0].replica->readiness().reason, "first scan in progress");
  farm.observe(0, "p");
  farm.feed(0, ScanFinished{1});
  EXPECT_NE(farm.machines[0].replica->readiness().reason, "first scan in progress");
  EXPECT_TRUE(farm.machines[0].index->get(1, "p"));
}

TEST(ClockTest, ANodeResumesWhenItsPeersClocksAreCorrected) {
  Farm farm(3);
  greet(farm, farm.now().wall_ms - kFarMs);
  EXPECT_FALSE(farm.machines[0].replica->folder_stopped(1).empty());
  farm.feed(0, Tick{});
  EXPECT_FALSE(farm.machines[0].replica->folder_stopped(1).empty()) << "nobody has set a clock";
  say_hello(farm, farm.now().wall_ms);
  EXPECT_TRUE(farm.machines[0].replica->folder_stopped(1).empty());
  say_hello(farm, farm.now().wall_ms - kFarMs);
  EXPECT_TRUE(farm.machines[0].replica->folder_stopped(1).empty())
      << "it is the peer's that has moved";
}

TEST(ClockTest, ANodeResumesWhenOnlyOnePeerDisagreesWithItsClock) {
  Farm farm(3);
  greet(farm, farm.now().wall_ms - kFarMs);
  EXPECT_NE(farm.machines[0].replica->folder_stopped(1), "");
  farm.feed(0, LinkDown{Farm::node(1)});
  EXPECT_EQ(farm.machines[0].replica->folder_stopped(1), "");
}

TEST(ClockTest, ANodeResumesAndNotifiesPeersWhenItsOwnClockIsCorrected) {
  Farm farm(3);
  greet(farm, farm.now().wall_ms - kFarMs);
  farm.packets.clear();
  farm.epoch_ms -= kFarMs;
  farm.feed(0, Tick{});
  EXPECT_TRUE(farm.machines[0].replica->folder_stopped(1).empty());
  EXPECT_EQ(
      std::ranges::count_if(farm.packets, [](const Farm::Packet& p) { return p.is<Hello>(); }), 2)
      << "the peers are told";
  farm.packets.clear();
  farm.feed(0, Tick{});
  EXPECT_EQ(
      std::ranges::count_if(farm.packets, [](const Farm::Packet& p) { return p.is<Hello>(); }), 0);
}

// Before that, refused; afterwards it would hold up for ever what its writer does next, and what
// all do who have heard of it.
TEST(ClockTest, WritesWithAClockAheadReplicateOnceTheClockIsCorrected) {
  Farm farm(3, true);
  for (std::size_t n = 0; n < 3; ++n) farm.feed(n, ScanFinished{1});
  farm.link_all();
  const auto settle = [&] {
    for (int i = 0; i < 60; ++i) farm.advance(500);
  };
  farm.upload(0, "p", "one");
  settle();
  constexpr std::int64_t year_ms = 365LL * 24 * 3600 * 1000;
  farm.machines[0].ahead_ms = year_ms;
  farm.upload(0, "p", "two");
  settle();
  EXPECT_EQ(farm.shown(1, "p"), "one");
  farm.machines[0].ahead_ms = 0;
  settle();
  for (std::size_t writer = 0; writer < 3; ++writer) {
    const std::string path = "of " + std::to_string(writer);
    for (const char* text : {"first", "second"}) {
      farm.upload(writer, path, text);
      settle();
    }
    for (std::size_t n = 0; n < 3; ++n) EXPECT_EQ(farm.shown(n, path), "second") << n;
  }
  for (std::size_t n = 0; n < 3; ++n) {
    EXPECT_EQ(farm.shown(n, "p"), "two") << n;
    EXPECT_TRUE(farm.machines[n].replica->problems().empty()) << n;
  }
}

class WrongClockTest : public ::testing::Test {
 protected:
  static constexpr std::int64_t kYearMs = 365LL * 24 * 3600 * 1000;

  void SetUp() override {
    for (std::size_t n = 0; n < 3; ++n) farm_.feed(n, ScanFinished{1});
  }
  void settle() {
    for (int i = 0; i < 60; ++i) farm_.advance(500);
  }
  void set_all_clocks(std::int64_t ahead_ms) {
    for (auto& machine : farm_.machines) machine.ahead_ms = ahead_ms;
  }
  Hlc time_of(std::size_t n, const std::string& path) {
    return farm_.machines[n].index->get(1, path).value().live.value().hlc;
  }
  // Writes `path` on both sides of a cut. The first writer is the busier one, so that its counter
  // would decide if the time stood still.
  void expect_later_write_wins(const std::string& path) {
    farm_.cut(0, 1);
    farm_.cut(0, 2);
    for (const char* text : {"a", "b", "earlier"}) farm_.upload(1, path, text);
    farm_.advance(2000);
    farm_.upload(0, path, "later");
    farm_.link(0, 1);
    farm_.link(0, 2);
    settle();
    for (std::size_t n = 0; n < 3; ++n) {
      EXPECT_EQ(farm_.shown(n, path), "later") << n;
      EXPECT_LE(time_of(n, path).ms(), farm_.now().wall_ms) << n;
    }
  }

  Farm farm_{3, true};
};

TEST_F(WrongClockTest, OfTwoConnectedNodesNeitherStopsAndBothReportBothClocks) {
  farm_.link(0, 1);
  settle();
  farm_.cut(0, 1);
  farm_.machines[1].ahead_ms = -300'000;
  farm_.link(0, 1);
  farm_.run();
  settle();
  farm_.upload(0, "x", "taken");
  EXPECT_TRUE(farm_.machines[0].index->get(1, "x"));
  settle();
  EXPECT_TRUE(farm_.machines[0].replica->readiness().takes_readers());
  for (std::size_t n = 0; n < 2; ++n) {
    const auto problems = farm_.machines[n].replica->problems();
    ASSERT_EQ(problems.size(), 1u) << n;
    for (const char* part : {"differ by 300 s", n == 0 ? "n1 is behind n0" : "n0 is ahead of n1"})
      EXPECT_NE(problems[0].text.find(part), std::string::npos) << problems[0].text;
  }
  farm_.machines[1].ahead_ms = 0;
  settle();
  EXPECT_EQ(farm_.shown(1, "x"), "taken");
  EXPECT_TRUE(farm_.machines[0].replica->problems().empty());
}

TEST_F(WrongClockTest, OfThreeNodesOnlyTheNodeWithTheSlowClockBecomesUnready) {
  farm_.link_all();
  settle();
  farm_.machines[2].ahead_ms = -300'000;
  farm_.upload(0, "x", "refused");
  settle();
  for (std::size_t n = 0; n < 3; ++n)
    EXPECT_EQ(farm_.machines[n].replica->readiness().takes_readers(), n != 2) << n;
  farm_.machines[2].ahead_ms = 0;
  settle();
  EXPECT_TRUE(farm_.machines[2].replica->readiness().takes_readers());
}

TEST_F(WrongClockTest, AHealthyNodeRestartsBesideOneWhoseClockIsAhead) {
  farm_.link_all();
  settle();
  farm_.machines[2].ahead_ms = kYearMs;
  farm_.upload(2, "x", "refused");
  settle();
  farm_.restart(0);
  farm_.feed(0, ScanFinished{1});
  farm_.link(0, 1);
  farm_.link(0, 2);
  settle();
  const Readiness& readiness = farm_.machines[0].replica->readiness();
  EXPECT_TRUE(readiness.takes_readers()) << readiness.reason;
}

TEST_F(WrongClockTest, UnpublishedVersionsGetNewTimestamps) {
  farm_.machines[0].ahead_ms = kYearMs;
  farm_.upload(0, "x", "written alone");
  farm_.machines[0].ahead_ms = 0;
  farm_.restart(0);
  farm_.feed(0, ScanFinished{1});
  farm_.link_all();
  settle();
  EXPECT_EQ(farm_.shown(1, "x"), "written alone");
  EXPECT_LE(time_of(1, "x").ms(), farm_.now().wall_ms);
  expect_later_write_wins("y");
}

TEST_F(WrongClockTest, AClusterRecoversAfterAllItsClocksWereAhead) {
  set_all_clocks(kYearMs);
  farm_.link(0, 1);
  farm_.upload(0, "x", "published in the future");
  settle();
  set_all_clocks(0);
  farm_.link(0, 2);
  farm_.link(1, 2);
  settle();
  EXPECT_EQ(farm_.shown(2, "x"), "published in the future");
  expect_later_write_wins("x");
}

TEST_F(WrongClockTest, ARecordFromTheFutureIsRefusedFromASoundPeer) {
  farm_.link_all();
  farm_.upload(1, "first", "bytes");
  settle();
  Record record = *farm_.machines[1].index->get(1, "first")->live;
  record.path = "x";
  record.hlc = Hlc::at_ms(farm_.now().wall_ms + kFarMs);
  farm_.feed(0, Received{Farm::node(1), encode(Farm::log_of(1, {record}))});
  EXPECT_FALSE(farm_.machines[0].index->get(1, "x"));
  EXPECT_FALSE(farm_.machines[0].replica->problems().empty());
}

TEST_F(WrongClockTest, TwoNodesThatBootWithAStaleClockWaitForNtp) {
  farm_.upload(0, "x", "one");
  set_all_clocks(-kYearMs);
  farm_.restart(0);
  farm_.restart(1);
  farm_.link(0, 1);
  settle();
  EXPECT_EQ(time_of(0, "x").epoch(), 0);
}

TEST_F(WrongClockTest, AClockThatIsBehindBeginsNoEpoch) {
  farm_.link_all();
  farm_.upload(0, "x", "one");
  farm_.machines[0].ahead_ms = -kYearMs;
  settle();
  farm_.upload(0, "x", "two");
  settle();
  EXPECT_EQ(farm_.shown(1, "x"), "two");
  EXPECT_EQ(time_of(1, "x").epoch(), 0);
}

}  // namespace
}  // namespace syncline::clock_cases
