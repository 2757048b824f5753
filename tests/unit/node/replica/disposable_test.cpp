// A disposable folder forgets its deleted files, and no server brings one back.
#include "tests/unit/node/replica/farm.h"

namespace syncline::disposable_cases {
namespace {

constexpr std::uint64_t kMinuteMs = 60'000;

// Node 0 serves the visitors, node 1 stays, and node 2 goes away.
struct DisposableTest : ::testing::Test {
  DisposableTest() {
    for (std::size_t n = 0; n < 3; ++n) begin(n);
    farm.link_all();
    pass_minutes(1);
  }
  void begin(std::size_t n) {
    farm.machines[n].replica->set_disposable(1, true, farm.now());
    farm.feed(n, ScanFinished{1});
  }
  void pass_minutes(int minutes) {
    for (int n = 0; n < minutes; ++n) {
      for (auto& machine : farm.machines) {
        EXPECT_TRUE(machine.folder->sync());
        machine.folder->settle_retired();
        machine.kv->make_durable();
      }
      for (int tick = 0; tick < 4; ++tick) farm.advance(kMinuteMs / 4);
    }
  }
  void pass_seconds(int seconds) {
    for (int n = 0; n < seconds; ++n) farm.advance(1000);
  }
  void end_session(const std::string& name) {
    farm.machines[0].disk->app_remove(name);
    farm.observe(0, name);
  }
  void go_away(std::size_t n) {
    pass_minutes(1);
    farm.restart(n);
    begin(n);
  }
  void forget_while_away() {
    for (const char* name : {"ended", "lasting"}) farm.upload(0, name, "user=1");
    go_away(2);
    end_session("ended");
    pass_minutes(80);
    for (const std::size_t n : {0u, 1u}) ASSERT_FALSE(farm.machines[n].index->get(1, "ended"));
  }
  void expect_only_the_lasting_one() {
    pass_minutes(1);
    for (std::size_t n = 0; n < 3; ++n) {
      EXPECT_EQ(farm.shown(n, "ended"), "(nothing)") << n;
      EXPECT_EQ(farm.shown(n, "lasting"), "user=1") << n;
    }
  }
  // One new session a second, which lasts 24 minutes. Returns the keys of node 1's index.
  std::size_t serve_crawler(int minutes) {
    constexpr int kLifetime = 24 * 60;
    for (int second = 0; second < 60 * minutes; ++second, ++sessions) {
      farm.upload(0, std::to_string(sessions), "");
      if (sessions >= kLifetime) end_session(std::to_string(sessions - kLifetime));
      if (second % 60 == 59) pass_minutes(1);
    }
    return farm.machines[1].kv->range("", "", SIZE_MAX).size();
  }
  void expect_no_growth(int minutes) {
    farm.restart(2);
    const std::size_t early = serve_crawler(100), late = serve_crawler(minutes);
    std::cout << early << " keys after 100 minutes, " << late << " after " << sessions
              << " sessions\n";
    EXPECT_LT(late, early + early / 10);
  }

  testing::ReplicaFarm farm{3, true};
  int sessions = 0;
};

TEST_F(DisposableTest, AFolderCanBecomeDisposableBeforeAPeerHasGreeted) {
  farm.machines[0].replica->set_disposable(1, false, farm.now());
  farm.cut(0, 2);
  farm.held = [](const auto& packet) { return packet.template is<Hello>(); };
  farm.link(0, 2);
  farm.machines[0].replica->set_disposable(1, true, farm.now());
  pass_seconds(1);
  farm.held = nullptr;
  farm.upload(0, "session", "user=1");
  pass_seconds(5);
  EXPECT_EQ(farm.shown(2, "session"), "user=1");
}

TEST_F(DisposableTest, AReturningServerIsReadyOnlyWithoutEndedSessions) {
  forget_while_away();
  farm.held = [](const auto& packet) { return packet.template is<RollAnswer>(); };
  for (const std::size_t n : {0u, 1u}) farm.link(n, 2);
  pass_seconds(5);
  EXPECT_FALSE(farm.machines[2].replica->readiness().takes_readers());
  farm.held = nullptr;
  expect_only_the_lasting_one();
  EXPECT_TRUE(farm.machines[2].replica->readiness().takes_readers());
}

TEST_F(DisposableTest, ANewcomerKnowsWhichSessionsHaveEnded) {
  forget_while_away();
  farm.replace(1);
  begin(1);
  farm.link(0, 1);
  pass_minutes(1);
  farm.link(1, 2);
  expect_only_the_lasting_one();
}

TEST_F(DisposableTest, AnEditOnTheAbsentServerRevivesNothing) {
  forget_while_away();
  farm.upload(2, "ended", "user=1;seen=2");
  farm.upload(2, "new", "user=2");
  farm.link_all();
  expect_only_the_lasting_one();
  EXPECT_EQ(farm.shown(0, "new"), "user=2");
}

TEST_F(DisposableTest, AChmodAtItsBootRevivesNothing) {
  forget_while_away();
  for (const char* name : {"ended", "lasting"}) {
    ASSERT_TRUE(farm.machines[2].disk->set_attributes(name, 0600, std::nullopt));
    farm.observe(2, name);
  }
  farm.link_all();
  expect_only_the_lasting_one();
}

TEST_F(DisposableTest, AnEndedSessionOfAReturningServerIsNoSignOfARevert) {
  forget_while_away();
  farm.link_all();
  expect_only_the_lasting_one();
  for (const auto& machine : farm.machines) EXPECT_FALSE(machine.starts_anew);
}

TEST_F(DisposableTest, AnEndedSessionIsNoSignOfARevertOnceTheFolderIsOrdinary) {
  forget_while_away();
  for (auto& machine : farm.machines) machine.replica->set_disposable(1, false, farm.now());
  farm.link_all();
  pass_seconds(5);
  for (const auto& machine : farm.machines) EXPECT_FALSE(machine.starts_anew);
  EXPECT_EQ(farm.shown(0, "ended"), "(nothing)");
}

TEST_F(DisposableTest, ASlowRollCallRevivesNoSessionThatTheReturningServerHadWritten) {
  farm.upload(0, "lasting", "user=1");
  farm.upload(2, "ended", "user=2");
  go_away(2);
  end_session("ended");
  pass_minutes(80);
  farm.held = [](const auto& packet) { return packet.template is<RollAnswer>(); };
  for (const std::size_t n : {0u, 1u}) farm.link(n, 2);
  pass_seconds(5);
  farm.held = nullptr;
  expect_only_the_lasting_one();
}

TEST_F(DisposableTest, ATombstoneThatOnlyThePeerHasErasedIsNotPublishedAgain) {
  farm.upload(0, "ended", "user=1");
  pass_minutes(2);
  end_session("ended");
  pass_minutes(61);
  go_away(1);  // a node sweeps as soon as it has started, and the others only every ten minutes
  farm.link(1, 2);
  pass_seconds(5);
  ASSERT_FALSE(farm.machines[1].index->get(1, "ended"));
  const VersionVector before = farm.machines[0].index->vector();
  farm.link(0, 1);
  pass_seconds(5);
  ASSERT_TRUE(farm.machines[0].index->get(1, "ended"));
  EXPECT_EQ(farm.machines[0].index->vector(), before);
}

TEST_F(DisposableTest, TwoServersReturnWithDifferentVersionsOfAnEndedSession) {
  for (const char* name : {"ended", "lasting"}) farm.upload(0, name, "user=1");
  go_away(2);
  farm.upload(0, "ended", "user=1;seen=2");
  go_away(1);
  end_session("ended");
  pass_minutes(80);
  farm.link(0, 2);
  pass_seconds(5);
  farm.link(0, 1);
  expect_only_the_lasting_one();
  EXPECT_FALSE(farm.machines[0].starts_anew);
}

TEST_F(DisposableTest, TheIndexStopsGrowingWhileAServerIsAway) { expect_no_growth(60); }

// Takes many minutes: run it with --gtest_also_run_disabled_tests.
TEST_F(DisposableTest, DISABLED_AMonthOfSessions) { expect_no_growth(30 * 24 * 60); }

}  // namespace
}  // namespace syncline::disposable_cases
