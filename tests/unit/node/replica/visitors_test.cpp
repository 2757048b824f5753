// Whom a barrier asks, how a server hands its visitors over, and what a queue worker waits for.
#include "tests/unit/node/replica/barrier_fixture.h"

namespace syncline::barrier_cases {
namespace {

using StayingVisitorTest = BarrierTest;

TEST_F(StayingVisitorTest, RequestsCauseNoMessagesToPeers) {
  visit(1, {kAnn, Kind::read});
  for (int minute = 0; minute < 12; ++minute) {
    farm_.advance(60'000);
    EXPECT_TRUE(replica(1).pass_without_barrier({kAnn, Kind::read}, farm_.now()));
    EXPECT_TRUE(replica(1).pass_without_barrier({kAnn, Kind::write}, farm_.now()));
    farm_.feed(1, Tick{});
    EXPECT_TRUE(farm_.packets.empty());
  }
}

TEST_F(StayingVisitorTest, CanUploadEvenIfOtherServersHangOrFail) {
  start_video(0);
  visit(1, {kAnn, Kind::upload});
  freeze(0);
  visit(1, {kAnn, Kind::upload});
  lose(1);
  ASSERT_EQ(of(1).state, testing::State::cut_off);
  visit(1, {kAnn, Kind::upload});
}

TEST_F(StayingVisitorTest, IsRefusedElsewhereIfItsServerDiesWithAChunk) {
  visit(0, {kAnn, Kind::read});
  visit(0, {kAnn, Kind::upload});
  lose(0);
  EXPECT_EQ(ask(1, {kAnn, Kind::upload}), Outcome::refused);
}

TEST_F(StayingVisitorTest, TheFormerServerIsAskedForFiveMinutes) {
  visit(0, {kAnn, Kind::read});
  for (int minute = 0; minute < 5; ++minute) {
    EXPECT_FALSE(replica(1).pass_without_barrier({kAnn}, farm_.now()));
    visit(1, {kAnn, Kind::read});
    farm_.advance(60'000);
  }
  EXPECT_TRUE(replica(1).pass_without_barrier({kAnn}, farm_.now()));
  EXPECT_FALSE(replica(0).pass_without_barrier({kAnn}, farm_.now()));
}

using MovingVisitorTest = BarrierTest;

TEST_F(MovingVisitorTest, WaitsOnlyForTheServersThatItHasUsed) {
  visit(0, {kAnn, Kind::upload});
  visit(1, {kAnn, Kind::upload});
  freeze(2);
  visit(1, {kAnn, Kind::upload});
}

TEST_F(MovingVisitorTest, AnUploadAwaitsNoVideoIfTheVisitorOnlyReadElsewhere) {
  visit(0, {kAnn, Kind::read});
  start_video(0);
  visit(1, {kAnn, Kind::upload});
}

TEST_F(MovingVisitorTest, AnUploadersSmallPostCountsAsAChunk) {
  visit(1, {kAnn, Kind::upload});
  visit(0, {kAnn, Kind::write});
  start_video(0);
  const auto next = enter(1, {kAnn, Kind::write, true});
  pass_time(5);
  EXPECT_EQ(outcome(1, next), std::nullopt);
  thaw();
  EXPECT_EQ(outcome(1, next), Outcome::current);
  EXPECT_THAT(farm_.machines[1].barriers.at(next).delay, ::testing::HasSubstr("from n0"));
}

TEST_F(MovingVisitorTest, AVisitDuringADisconnectionIsFoundAfterTheReconnect) {
  visit(1, {kAnn, Kind::read});
  farm_.cut(0, 1);
  visit(0, {kAnn, Kind::write});
  farm_.link(0, 1);
  farm_.run();
  start_video(0);
  EXPECT_EQ(ask(1, {kAnn, Kind::read}), std::nullopt);
}

TEST_F(MovingVisitorTest, ACrashedServerMayHaveServedAnybody) {
  farm_.restart(0);
  farm_.link(0, 1);
  farm_.run();
  farm_.machines[1].slow = true;
  farm_.upload(0, "session", "1");
  EXPECT_EQ(ask(1, {kAnn, Kind::read}), std::nullopt);
}

TEST_F(MovingVisitorTest, AServerWhoseClientTableOverflowedIsStillAwaited) {
  visit(0, {kAnn, Kind::read});
  for (std::uint64_t client = 1000; client < 1000 + limits::barrier_clients; ++client)
    replica(0).step(Received{Farm::node(2), encode(UploadNotice{client})}, farm_.now(), true);
  EXPECT_FALSE(replica(0).pass_without_barrier({kAnn}, farm_.now()));
  farm_.machines[1].slow = true;
  farm_.upload(0, "session", "1");
  EXPECT_EQ(ask(1, {kAnn, Kind::read}), std::nullopt);
}

class WithdrawalTest : public BarrierTest {
 protected:
  void prepare_stop(std::size_t n) {
    replica(n).prepare_stop(farm_.now());
    farm_.advance(0);
  }
  bool may_stop(std::size_t n) { return replica(n).awaited_for_stop().empty(); }
};

TEST_F(WithdrawalTest, ADrainedServerIsAskedOnlyIfItGetsVisitorsAgain) {
  visit(0, {kAnn, Kind::write});
  visit(1, {kAnn, Kind::write});
  drain(0);
  pass_time(5);
  freeze(0);
  visit(1, {kAnn, Kind::upload});
  visit(1, {kBob, Kind::upload});
  thaw();
  visit(0, {kBob, Kind::upload});
  start_video(0);
  EXPECT_EQ(ask(1, {kBob, Kind::upload}), std::nullopt);
}

TEST_F(WithdrawalTest, AStopWaitsForTheBalancerAndItsFilesAndLeavesNothingUnverified) {
  visit(0, {kAnn, Kind::upload});
  prepare_stop(0);
  EXPECT_FALSE(of(0).takes_readers());
  pass_time(3);
  EXPECT_FALSE(may_stop(0));
  pass_time(10);
  EXPECT_FALSE(may_stop(0)) << "the upload's body may still be on its way";
  start_video(0);
  pass_time(3);
  EXPECT_FALSE(may_stop(0));
  thaw();
  EXPECT_TRUE(may_stop(0));
  lose(0);
  start_video(2);
  visit(1, {kAnn, Kind::upload});
}

TEST_F(WithdrawalTest, AStopDoesNotWaitForAnotherServersBackup) {
  start_video(2);
  prepare_stop(0);
  pass_time(4);
  EXPECT_TRUE(may_stop(0));
}

TEST_F(WithdrawalTest, AStopEndsAlthoughVisitorsKeepComing) {
  prepare_stop(0);
  for (int second = 0; second < 22; ++second) {
    visit(0, {kAnn, Kind::upload});
    pass_time(1);
  }
  EXPECT_TRUE(may_stop(0));
  lose(0);
  EXPECT_EQ(ask(1, {kAnn, Kind::upload}), Outcome::refused) << "its last chunk came too late";
}

TEST_F(WithdrawalTest, AStoppedServerThatReturnsDuringABarrierCausesNoRefusal) {
  visit(0, {kAnn, Kind::upload});
  prepare_stop(0);
  pass_time(4);
  lose(0);
  visit(2, {kAnn, Kind::upload});
  start_video(2);
  const std::uint64_t chunk = enter(1, {kAnn, Kind::upload});
  EXPECT_EQ(outcome(1, chunk), std::nullopt);
  farm_.restart(0);
  farm_.link(0, 1);
  farm_.advance(0);
  thaw();
  EXPECT_EQ(outcome(1, chunk), Outcome::current);
}

TEST_F(WithdrawalTest, ANewcomerDoesNotTakeAStoppedServerForFailed) {
  visit(0, {kAnn, Kind::upload});
  prepare_stop(0);
  pass_time(4);
  lose(0);
  farm_.restart(2);
  farm_.link(1, 2);
  pass_time(5);
  visit(2, {kAnn, Kind::write});
}

// No server has ever been asked at its barrier.
class StopWithoutBarrierTest : public testing::Ready {
 protected:
  StopWithoutBarrierTest() : Ready(2) { start(); }
  void write_chunk(std::size_t n) {
    farm_.upload(n, "video", std::string(++chunks_ << 16, 'v'));
    farm_.run();
  }
  void prepare_stop(bool has_balancer) {
    replica(0).prepare_stop(farm_.now(), has_balancer);
    farm_.advance(0);
  }
  bool may_stop_after(std::uint64_t seconds) {
    for (std::uint64_t i = 0; i < seconds; ++i) farm_.advance(1000);
    return replica(0).awaited_for_stop().empty();
  }

  std::size_t chunks_ = 0;
};

TEST_F(StopWithoutBarrierTest, EndsAtOnceWithoutABalancer) {
  write_chunk(0);
  prepare_stop(false);
  EXPECT_TRUE(may_stop_after(0));
}

TEST_F(StopWithoutBarrierTest, WaitsForTheBalancerButNotForAnotherServersUpload) {
  write_chunk(1);
  prepare_stop(true);
  EXPECT_FALSE(of(0).takes_readers());
  EXPECT_FALSE(may_stop_after(5));
  EXPECT_TRUE(may_stop_after(1));
}

TEST_F(StopWithoutBarrierTest, WaitsForTheNextChunkOfAnUpload) {
  write_chunk(0);
  prepare_stop(true);
  EXPECT_FALSE(may_stop_after(14));
  EXPECT_TRUE(may_stop_after(2));
}

TEST_F(StopWithoutBarrierTest, EndsEvenIfChunksKeepComing) {
  prepare_stop(true);
  for (int second = 0; second < 20; ++second) {
    write_chunk(0);
    EXPECT_FALSE(may_stop_after(1));
  }
  EXPECT_TRUE(may_stop_after(1));
  write_chunk(0);
  EXPECT_TRUE(may_stop_after(0));
}

class QueueWorkerTest : public BarrierTest {
 protected:
  std::uint64_t wait(std::size_t n, const std::string& path) {
    const auto id = replica(n).start_wait(1, path, {.catches_up = true}, farm_.now());
    farm_.advance(0);
    return id.value();
  }
};

TEST_F(QueueWorkerTest, WaitsForAReplacedFileButNotForOtherFiles) {
  for (const char* path : {"video", "photo"}) farm_.upload(0, path, "old");
  farm_.run();
  start_video(0);
  const auto video = wait(1, "video"), everything = wait(1, "");
  EXPECT_TRUE(replica(1).wait_state(wait(1, "photo")).done);
  EXPECT_TRUE(replica(1).wait_state(wait(1, "nothing")).is_missing);
  pass_time(2);
  EXPECT_FALSE(replica(1).wait_state(video).over);
  EXPECT_FALSE(replica(1).wait_state(everything).over);
  thaw();
  EXPECT_TRUE(replica(1).wait_state(video).done);
  EXPECT_TRUE(replica(1).wait_state(everything).done);
}

TEST_F(QueueWorkerTest, ACutOffServerConfirmsNothing) {
  lose(1);
  EXPECT_FALSE(replica(1).wait_state(wait(1, "")).done);
}

}  // namespace
}  // namespace syncline::barrier_cases
