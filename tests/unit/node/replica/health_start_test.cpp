#include "tests/unit/node/replica/ready_support.h"

namespace syncline::testing::health_start_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST_F(Ready, ANodeRefusedAsACloneIsNotReady) {
  start();
  farm_.upload(1, "a", "x");
  farm_.run();
  farm_.cut(0, 1);
  replica(1).refused_by(ReplicaFarm::node(0), "it is a copy", false);
  farm_.advance(60'000);
  EXPECT_EQ(of(1).state, State::cut_off);
  EXPECT_EQ(of(1).reason, "it is a copy");
  EXPECT_EQ(replica(1).start_wait(1, "a", {}, farm_.now()).error().message, "it is a copy");
  EXPECT_EQ(of(0).state, State::ready);
  farm_.link_all();
  farm_.advance(100);
  farm_.cut(0, 1);
  farm_.advance(100);
  EXPECT_EQ(of(1).state, State::ready) << "the link has ended the refusal";
}

TEST_F(Ready, OfTwoNodesWithoutACommonProtocolTheServingNodeStaysReady) {
  start();
  farm_.upload(1, "a", "x");
  farm_.run();
  farm_.restart(1);
  for (const std::size_t n : {0u, 1u}) {
    Hello hello;
    hello.version = hello.oldest_version = kProtocolVersion + 1;
    farm_.held = [](const ReplicaFarm::Packet&) { return true; };
    farm_.feed(n, LinkUp{ReplicaFarm::node(1 - n)});
    farm_.feed(n, Received{ReplicaFarm::node(1 - n), SharedBytes(encode(hello))});
  }
  farm_.advance(10'000);
  EXPECT_EQ(of(0).state, State::ready) << of(0).reason;
  EXPECT_EQ(of(1).state, State::cut_off);
  EXPECT_THAT(of(1).reason, HasSubstr("speaks protocol version"));
  EXPECT_FALSE(replica(1).start_wait(1, "a", {}, farm_.now()));
}

// After a restart the index says what is here, and the scan looks for changes only.
TEST_F(Ready, ARestartedNodeIsReadyBeforeItsScanEnds) {
  start();
  farm_.upload(0, "a", "x");
  farm_.run();
  farm_.restart(1);
  farm_.upload(0, "b", "written meanwhile");
  farm_.upload(0, "a", "y");
  farm_.machines[1].blind = true;  // nothing is known of the disk, and nothing done to it
  farm_.link_all();
  farm_.advance(4'000);
  EXPECT_EQ(of(1).state, State::catching_up) << of(1).reason;
  farm_.machines[1].blind = false;
  farm_.run();
  farm_.advance(100);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
  EXPECT_EQ(farm_.shown(1, "a"), "y");
}

// Three members, of which the last has not been there yet: nothing holds it up but what the test
// holds back.
class Newcomer : public Ready {
 protected:
  Newcomer() : Ready(3) {
    for (std::size_t n = 0; n < 3; ++n) farm_.feed(n, ScanFinished{1});
    farm_.link(0, 1);
    farm_.run();
    farm_.advance(4'000);
  }
  using Packet = ReplicaFarm::Packet;
  // A slow line, on which nothing but the greeting has come.
  static bool is_control_from_newcomer(const Packet& p) {
    return p.from == 2 && p.to == 1 && p.lane == Lane::control && !p.is<Hello>();
  }
  static bool is_small_to_newcomer(const Packet& p) { return p.to == 2 && p.lane == Lane::small; }
  void arrives() {
    farm_.link(0, 2);
    farm_.link(1, 2);
    farm_.run();
  }
  // As a balancer does, but every 10 ms.
  bool gets_ready_within(std::uint64_t ms) {
    for (std::uint64_t at = 0; at < ms; at += 10) {
      if (of(2).takes_readers()) return true;
      farm_.advance(10);
    }
    return of(2).takes_readers();
  }
  // A file of the second that all have, as far as it knows.
  void upload_for_all() {
    farm_.upload(1, "promised", "x");
    farm_.run();
    const auto wait = replica(1).start_wait(1, "promised", {}, farm_.now());
    ASSERT_TRUE(wait) << wait.error().message;
    farm_.feed(1, Tick{});
    farm_.run();
    const WaitView view = replica(1).wait_state(*wait);
    ASSERT_TRUE(view.done);
    EXPECT_THAT(view.absent, ElementsAre(farm_.node(2)));
  }
};

TEST_F(Newcomer, IsNotReadyUntilAllMembersWaitForIt) {
  farm_.held = is_control_from_newcomer;
  arrives();
  EXPECT_FALSE(gets_ready_within(5'000));
  EXPECT_THAT(of(2).reason, HasSubstr("telling the other servers that it is ready"));
  farm_.held = [](const Packet& p) {
    return is_control_from_newcomer(p) || is_small_to_newcomer(p);
  };
  upload_for_all();
  EXPECT_FALSE(gets_ready_within(1'000));
  EXPECT_EQ(farm_.shown(2, "promised"), "(nothing)");
  farm_.held = is_small_to_newcomer;  // now it is waited for, but the file is still on its way
  EXPECT_FALSE(gets_ready_within(1'000));
  farm_.held = nullptr;
  EXPECT_TRUE(gets_ready_within(1'000)) << of(2).reason;
  EXPECT_EQ(farm_.shown(2, "promised"), "x");
}

TEST_F(Newcomer, WaitsForUploadsConfirmedBeforeItBecameReady) {
  farm_.held = is_control_from_newcomer;
  arrives();
  farm_.held = [](const Packet& p) {
    return is_control_from_newcomer(p) || (p.to == 2 && p.is<Piece>());
  };
  farm_.upload(1, "promised", std::string(300 * 1024, 'x'));
  farm_.run();
  EXPECT_FALSE(gets_ready_within(4'000));
  farm_.held = [](const Packet& p) { return p.to == 2 && p.is<Piece>(); };
  EXPECT_FALSE(gets_ready_within(1'000));
  EXPECT_EQ(of(2).folders.at(0).changes, 1u);
  // What takes its place meanwhile is no better than nothing.
  farm_.upload(1, "promised", std::string(301 * 1024, 'y'));
  farm_.run();
  EXPECT_FALSE(gets_ready_within(1'000));
  farm_.held = nullptr;
  EXPECT_TRUE(gets_ready_within(15'000)) << of(2).reason;
  EXPECT_EQ(farm_.shown(2, "promised").size(), 301u * 1024);
}

TEST_F(Newcomer, DoesNotWaitForAMemberThatIsGone) {
  farm_.held = is_control_from_newcomer;
  arrives();
  EXPECT_FALSE(gets_ready_within(4'000));
  farm_.cut(1, 2);
  EXPECT_TRUE(gets_ready_within(100)) << of(2).reason;
}

TEST_F(Newcomer, NotifiesAMemberThatConnectsMeanwhile) {
  farm_.link(0, 2);
  farm_.held = [](const Packet& p) {
    return p.from == 2 && p.to == 0 && p.lane == Lane::control && !p.is<Hello>();
  };
  farm_.run();
  EXPECT_FALSE(gets_ready_within(4'000));
  farm_.link(1, 2);
  farm_.held = is_control_from_newcomer;
  EXPECT_FALSE(gets_ready_within(1'000));
  farm_.held = nullptr;
  EXPECT_TRUE(gets_ready_within(100)) << of(2).reason;
}

TEST_F(Newcomer, RepeatsARequestThatAFullLaneDropped) {
  farm_.held = is_control_from_newcomer;
  arrives();
  EXPECT_FALSE(gets_ready_within(4'000));
  std::erase_if(farm_.packets, is_control_from_newcomer);
  farm_.held = nullptr;
  EXPECT_TRUE(gets_ready_within(11'000)) << of(2).reason;
}

}  // namespace
}  // namespace syncline::testing::health_start_cases
