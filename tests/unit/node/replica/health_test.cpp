#include "tests/unit/node/replica/ready_support.h"

namespace syncline::testing::health_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST_F(Ready, ANewNodeIsReadyOnlyAfterItsFirstScan) {
  farm_.feed(0, Tick{});
  EXPECT_EQ(of(0).state, State::starting);
  EXPECT_THAT(of(0).reason, HasSubstr("first scan"));
  start();
  EXPECT_EQ(of(0).state, State::ready) << of(0).reason;
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
}

TEST_F(Ready, ANewcomerNeedsEveryFile) {
  farm_.feed(0, ScanFinished{1});
  upload_many(0, 3, 300 * 1024);
  hold_contents();
  farm_.feed(1, ScanFinished{1});
  farm_.link_all();
  farm_.advance(4'000);
  EXPECT_EQ(of(1).state, State::catching_up);
  EXPECT_EQ(of(1).folders.at(0).changes, 3u);
  farm_.held = nullptr;
  farm_.run();
  farm_.advance(100);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
}

TEST_F(Ready, ACaughtUpNodeMayLagForSomeSeconds) {
  start();
  farm_.cut(0, 1);
  upload_many(0, 3, 100 * 1024);
  hold_contents();
  farm_.link_all();
  EXPECT_EQ(of(1).folders.at(0).changes, 3u);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
  farm_.advance(9'000);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
  farm_.advance(2'000);
  EXPECT_EQ(of(1).state, State::catching_up);
  EXPECT_GE(of(1).folders.at(0).behind_ms, 10'000u);
  farm_.held = nullptr;
  farm_.run();
  farm_.advance(10'000);  // what was asked for and lost is asked for again
  farm_.advance(300);
  EXPECT_EQ(of(1).folders.at(0).changes, 0u);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
}

TEST_F(Ready, TheAgeOfTheBacklogCountsAndNotItsSize) {
  start();
  farm_.cut(0, 1);
  upload_many(0, 500);
  hold_contents();
  farm_.link_all();
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
  farm_.advance(11'000);
  EXPECT_THAT(of(1).reason, HasSubstr("500 files still to be transferred, 11 s behind"));
}

TEST_F(Ready, MissingRecordsCountAsBacklog) {
  start();
  farm_.cut(0, 1);
  upload_many(0, 65);
  farm_.held = [](const ReplicaFarm::Packet& p) { return p.is<Entries>(); };
  farm_.link_all();
  farm_.advance(300);
  EXPECT_GE(of(1).missing, 65u);
  farm_.advance(10'300);
  EXPECT_EQ(of(1).state, State::catching_up);
  farm_.held = nullptr;
  farm_.run();
  farm_.advance(300);
  EXPECT_EQ(of(1).missing, 0u);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
}

TEST_F(Ready, AMissingLargeFileCountsLikeASmallFile) {
  start();
  hold_contents();
  farm_.upload(0, "film", std::string(600 * 1024, 'x'));
  farm_.run();
  farm_.advance(30'000);
  EXPECT_EQ(of(1).folders.at(0).changes, 1u);
  EXPECT_GE(of(1).folders.at(0).behind_ms, 30'000u);
  EXPECT_EQ(of(1).state, State::catching_up);
}

TEST_F(Ready, AFullDiskIsReportedUntilThereIsSpace) {
  start();
  farm_.machines[1].disk->space_left(100);
  farm_.upload(0, "a", std::string(5'000, 'a'));
  farm_.run();
  farm_.advance(300);
  EXPECT_EQ(of(1).state, State::stopped);
  EXPECT_THAT(of(1).reason, HasSubstr("no space left"));
  EXPECT_EQ(of(1).folders.at(0).full, 1u);
  farm_.machines[1].disk->space_left(1'000'000);
  farm_.advance(6'000);
  EXPECT_EQ(farm_.shown(1, "a"), std::string(5'000, 'a'));
  farm_.advance(300);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
}

TEST_F(Ready, BalancersAndMembersSeeTheSameState) {
  start();
  farm_.cut(0, 1);
  upload_many(0, 3, 100 * 1024);
  hold_contents();
  farm_.link_all();
  farm_.now_ms += 11'000;
  EXPECT_EQ(of(1).state, State::ready) << "the other member still waits for this one";
  farm_.feed(1, Tick{});
  EXPECT_EQ(of(1).state, State::catching_up);
}

TEST_F(Ready, PollingDoesNotPostponeTheTick) {
  start();
  farm_.upload(0, "a", "x");
  farm_.run();
  farm_.advance(300);
  const std::uint64_t due = replica(0).next_tick_ms();
  ASSERT_LE(due, farm_.now_ms + 1'000);
  for (int poll = 0; poll < 10; ++poll) {
    farm_.now_ms += 10;
    EXPECT_EQ(of(0).state, State::ready);
    EXPECT_TRUE(replica(0).start_wait(1, "a", {}, farm_.now()));
  }
  EXPECT_EQ(replica(0).next_tick_ms(), due);
}

TEST_F(Ready, EitherOfTwoNodesContinuesAloneButDoesNotFirstStartAlone) {
  farm_.feed(1, ScanFinished{1});
  for (int i = 0; i < 10; ++i) farm_.advance(1'000);
  EXPECT_EQ(of(1).state, State::starting);
  EXPECT_THAT(of(1).reason, HasSubstr("cannot reach any other server"));
  start();
  ASSERT_EQ(of(1).state, State::ready) << of(1).reason;
  farm_.restart(1);
  farm_.feed(1, ScanFinished{1});
  for (int i = 0; i < 10; ++i) farm_.advance(1'000);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
}

TEST_F(Ready, DrainEndsWhenAnotherMemberHasEverything) {
  start();
  farm_.upload(0, "a", "x");
  drain(0);
  EXPECT_EQ(phase(0), Phase::leaving);
  EXPECT_EQ(of(0).state, State::drained);
  farm_.upload(0, "late", "written while the balancer did not know yet");
  farm_.run();
  farm_.advance(3'600);
  EXPECT_EQ(phase(0), Phase::drained);
  EXPECT_THAT(replica(0).drain_view().have, ElementsAre(farm_.node(1)));
  EXPECT_EQ(farm_.shown(1, "late"), "written while the balancer did not know yet");
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
}

TEST_F(Ready, DrainKeepsServingUntilTheContentsAreReplicated) {
  start();
  hold_contents();
  farm_.upload(0, "film", std::string(600 * 1024, 'x'));
  farm_.run();
  drain(0);
  farm_.advance(5'000);
  EXPECT_EQ(phase(0), Phase::replicating);
  EXPECT_EQ(of(0).state, State::draining);
  EXPECT_TRUE(of(0).takes_readers());
  EXPECT_THAT(replica(0).drain_view().lacking, ElementsAre(farm_.node(1)));
  farm_.held = nullptr;
  farm_.run();
  farm_.advance(100);
  EXPECT_EQ(phase(0), Phase::leaving);
  EXPECT_EQ(farm_.shown(1, "film").size(), 600u * 1024);
}

TEST_F(Ready, DrainWaitsForRecordsThatAFullLaneRefused) {
  start();
  farm_.held = [](const ReplicaFarm::Packet& p) { return p.is<Entries>(); };
  farm_.upload(0, "p", "refused");
  farm_.run();
  farm_.packets.clear();
  farm_.feed(0, SendRefused{farm_.node(1), Lane::small});
  drain(0);
  for (int i = 0; i < 5; ++i) farm_.advance(1000);
  EXPECT_EQ(phase(0), Phase::replicating);
  farm_.held = nullptr;
  for (int i = 0; i < 7; ++i) farm_.advance(1000);
  EXPECT_EQ(phase(0), Phase::drained);
  EXPECT_EQ(farm_.shown(1, "p"), "refused");
}

TEST_F(Ready, DrainWaitsUntilAPeerIsConnected) {
  start();
  farm_.cut(0, 1);
  farm_.upload(0, "a", "x");
  drain(0);
  farm_.advance(5'000);
  EXPECT_EQ(phase(0), Phase::replicating);
  EXPECT_THAT(replica(0).drain_view().absent, ElementsAre(farm_.node(1)));
  farm_.link_all();
  farm_.advance(100);
  EXPECT_EQ(phase(0), Phase::leaving);
  EXPECT_EQ(farm_.shown(1, "a"), "x");
}

TEST_F(Ready, ResumeEndsADrain) {
  start();
  drain(0);
  farm_.advance(4'000);
  ASSERT_EQ(phase(0), Phase::drained);
  replica(0).resume(farm_.now());
  farm_.advance(300);
  EXPECT_EQ(phase(0), Phase::off);
  EXPECT_EQ(of(0).state, State::ready) << of(0).reason;
}

TEST_F(Ready, DrainIsRememberedOverARestart) {
  start();
  drain(0);
  farm_.restart(0);
  EXPECT_EQ(phase(0), Phase::leaving);
  farm_.feed(0, ScanFinished{1});
  EXPECT_EQ(of(0).state, State::drained);
  farm_.link_all();
  farm_.advance(4'000);
  EXPECT_EQ(phase(0), Phase::drained);
  replica(0).resume(farm_.now());
  farm_.advance(100);
  farm_.restart(0);
  EXPECT_EQ(phase(0), Phase::off);
}

class Alone : public Ready {
 protected:
  Alone() : Ready(1) {}
};

TEST_F(Alone, ASingleNodeRefusesToDrain) {
  start();
  const Status refused = replica(0).drain(farm_.now());
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Error::Code::refused);
  EXPECT_EQ(phase(0), Phase::off);
}

class CutOff : public Ready {
 protected:
  CutOff() : Ready(3) {}
};

class TwoDataCentres : public Ready {
 protected:
  TwoDataCentres() : Ready(4) {}
};

TEST_F(TwoDataCentres, HalfOfTheServersStayReadyButFewerDoNot) {
  start();
  for (const std::size_t here : {0U, 1U})
    for (const std::size_t there : {2U, 3U}) farm_.cut(here, there);
  farm_.advance(10'000);
  for (std::size_t n = 0; n < 4; ++n) EXPECT_EQ(of(n).state, State::ready) << of(n).reason;
  farm_.upload(0, "p", "bytes");
  const std::uint64_t wait = *replica(0).start_wait(1, "p", {}, farm_.now());
  farm_.advance(10);
  EXPECT_TRUE(replica(0).wait_state(wait).done);
  farm_.cut(0, 1);
  EXPECT_EQ(of(0).state, State::cut_off);
}

TEST_F(CutOff, ANodeWithoutAMajorityIsNotReady) {
  start();
  ASSERT_EQ(of(0).state, State::ready) << of(0).reason;
  farm_.cut(0, 1);
  farm_.cut(0, 2);
  EXPECT_EQ(of(0).state, State::cut_off);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
}

// What has passed by a `wait` for all meanwhile counts, however little it is.
TEST_F(CutOff, AReturningNodeNeedsEveryFile) {
  start();
  farm_.cut(0, 1);
  farm_.cut(0, 2);
  farm_.advance(60'000);
  upload_many(1, 3, 300 * 1024);
  farm_.run();
  farm_.held = [](const ReplicaFarm::Packet& p) { return p.to == 0 && p.is<Piece>(); };
  farm_.link_all();
  farm_.advance(300);
  EXPECT_EQ(of(0).state, State::catching_up);
  EXPECT_EQ(of(0).folders.at(0).changes, 3u);
  farm_.held = nullptr;
  farm_.run();
  farm_.advance(300);
  EXPECT_EQ(of(0).state, State::ready) << of(0).reason;
}

// The other would confirm uploads without it, for as long as it is not linked.
TEST_F(CutOff, AReturningNodeFirstTriesToReachAllMembers) {
  start();
  farm_.cut(0, 1);
  farm_.cut(0, 2);
  farm_.advance(60'000);
  farm_.link(0, 1);
  farm_.run();
  farm_.advance(1'000);
  EXPECT_EQ(of(0).state, State::catching_up);
  EXPECT_EQ(of(0).reason, "looking for the other servers");
  farm_.link(0, 2);
  farm_.run();
  farm_.advance(300);
  EXPECT_EQ(of(0).state, State::ready) << of(0).reason;
}

TEST_F(CutOff, AReturningNodeDoesNotWaitForADeadMember) {
  start();
  farm_.cut(0, 1);
  farm_.cut(0, 2);
  farm_.advance(60'000);
  farm_.link(0, 1);
  farm_.run();
  farm_.advance(4'000);
  EXPECT_EQ(of(0).state, State::ready) << of(0).reason;
}

TEST_F(CutOff, AMemberThatCatchesUpCanCompleteTheMajorityOfAWait) {
  start();
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  hold_contents();
  upload_many(0, 100, 300 * 1024);
  farm_.run();
  for (int second = 0; second < 15; ++second) farm_.advance(1000);
  ASSERT_EQ(of(1).state, State::catching_up);
  farm_.upload(0, "awaited", "bytes");
  Replica& writer = *farm_.machines[0].replica;
  const std::uint64_t wait = *writer.start_wait(1, "awaited", {}, farm_.now());
  farm_.advance(10);
  EXPECT_TRUE(writer.wait_state(wait).done);
}

TEST_F(CutOff, ChangesFromAnUnreadyNodeMakeNoOtherNodeUnready) {
  start();
  farm_.cut(0, 1);
  farm_.cut(0, 2);
  upload_many(0, 100, 300 * 1024);
  farm_.advance(60'000);
  bool ready = true;
  farm_.held = [&](const ReplicaFarm::Packet& p) {
    ready = ready && of(1).takes_readers() && of(2).takes_readers();
    return p.is<Piece>();
  };
  farm_.upload(1, "for 0", std::string(300 * 1024, 'x'));
  farm_.link(0, 1);
  farm_.link(0, 2);
  farm_.run();
  farm_.advance(300);
  ASSERT_EQ(of(0).state, State::catching_up);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
  EXPECT_EQ(of(2).state, State::ready) << of(2).reason;
  EXPECT_TRUE(ready);
  EXPECT_EQ(of(1).folders.at(0).changes, 100u);
  EXPECT_EQ(of(2).folders.at(0).changes, 101u);
}

// What only a member knew of that is gone now must not age what another one has just written.
TEST_F(CutOff, ChangesOfADisconnectedMemberNoLongerAgeTheBacklog) {
  start();
  farm_.cut(1, 2);
  farm_.cut(0, 2);
  farm_.upload(2, "a", "x");
  farm_.held = [](const ReplicaFarm::Packet& p) { return p.to == 0 && p.is<Entries>(); };
  farm_.link(0, 2);  // the greeting tells what there is
  farm_.run();
  farm_.advance(6'000);
  ASSERT_GE(of(0).missing_ms, 5'000u);
  farm_.cut(0, 1);
  farm_.upload(1, "b", "y");
  farm_.link(0, 1);
  farm_.run();
  farm_.advance(300);
  farm_.cut(0, 2);
  farm_.advance(300);
  EXPECT_GE(of(0).missing, 1u);
  EXPECT_LT(of(0).missing_ms, 1'000u);
}

// A departed member does not count for a majority. Once it knows, it takes no readers or uploads.
TEST_F(CutOff, AnEvictedMemberDoesNotCountForTheMajority) {
  start();
  farm_.upload(0, "a", "x");
  farm_.run();
  const Departure gone{ReplicaFarm::node(2), MemberState::evicted, ReplicaFarm::node(0)};
  replica(0).put_value(departure_path(gone.node), encode_departure(gone), farm_.now());
  farm_.feed(0, Tick{});
  farm_.run();
  EXPECT_EQ(of(2).state, State::stopped);
  EXPECT_THAT(of(2).reason, HasSubstr("evicted"));
  EXPECT_FALSE(replica(2).start_wait(1, "a", {}, farm_.now()));
  farm_.cut(0, 2);
  farm_.cut(1, 2);
  farm_.cut(0, 1);
  farm_.advance(5'000);
  EXPECT_EQ(of(0).state, State::ready) << of(0).reason;  // one of two
  const auto wait = replica(0).start_wait(1, "a", {.who = WaitGoal::Who::majority}, farm_.now());
  ASSERT_TRUE(wait);
  EXPECT_EQ(replica(0).wait_state(*wait).absent.size() + replica(0).wait_state(*wait).have.size() +
                replica(0).wait_state(*wait).lacking.size(),
            2u);
}

TEST_F(CutOff, AnEvictedMemberDoesNotCountEvenAfterAThousandEvictions) {
  start();
  const auto evict = [&](const NodeId& node) {
    replica(0).put_value(departure_path(node),
                         encode_departure({node, MemberState::evicted, ReplicaFarm::node(0)}),
                         farm_.now());
  };
  for (std::size_t i = 0; i < limits::members; ++i) {
    NodeId other;  // before the farm's in the order of ids
    other.bytes[1] = static_cast<std::uint8_t>(i);
    other.bytes[2] = static_cast<std::uint8_t>(i >> 8);
    evict(other);
  }
  evict(ReplicaFarm::node(2));
  farm_.cut(0, 2);
  farm_.cut(0, 1);
  farm_.advance(5'000);
  EXPECT_EQ(of(0).state, State::ready) << of(0).reason;  // one of two
}

TEST_F(CutOff, AWaitGivesADisconnectedMemberOnlyTheTimeToReconnect) {
  start();
  farm_.cut(0, 1);
  farm_.cut(1, 2);
  farm_.upload(0, "a", "x");
  farm_.run();
  const auto wait = replica(0).start_wait(1, "a", {}, farm_.now());
  ASSERT_TRUE(wait) << wait.error().message;
  farm_.advance(100);
  WaitView view = replica(0).wait_state(*wait);
  EXPECT_FALSE(view.over) << "a new link may be replacing the old one";
  EXPECT_THAT(view.lacking, ElementsAre(farm_.node(1)));
  farm_.advance(150);
  view = replica(0).wait_state(*wait);
  EXPECT_TRUE(view.done);
  EXPECT_THAT(view.absent, ElementsAre(farm_.node(1)));
}

}  // namespace
}  // namespace syncline::testing::health_cases
