#include "node/link/failure_detector.h"

#include "tests/unit/node/link/transport_fixture.h"

namespace syncline::transport_test::failure_detector_cases {
namespace {

using ::testing::HasSubstr;
using Verdict = FailureDetector::Verdict;

// Returns how long a silent peer is tolerated, at most 10 s.
milliseconds timeout(FailureDetector detector, milliseconds round_trip, bool urgent) {
  milliseconds gone{0};
  for (; gone < seconds(10); ++gone) {
    detector.expect_answer(true, Clock::time_point(gone));
    const Verdict verdict = detector.check(Clock::time_point(gone), round_trip, urgent);
    if (verdict != Verdict::wait && verdict != Verdict::ping) break;
  }
  return gone;
}

TEST(FailureDetector, TheTimeoutGrowsWithTheRoundTripAndAppliesOnlyIfUrgent) {
  EXPECT_EQ(timeout({}, milliseconds(0), true), milliseconds(700));
  EXPECT_EQ(timeout({}, milliseconds(300), true), milliseconds(1300));
  EXPECT_EQ(timeout({}, milliseconds(0), false), seconds(10));
}

TEST(FailureDetector, AnAnswerOverridesAReportOfAClosedPort) {
  FailureDetector detector;
  detector.report_port_closed();
  EXPECT_EQ(timeout(detector, milliseconds(0), false), milliseconds(100));
  detector.heard();
  EXPECT_EQ(timeout(detector, milliseconds(0), false), seconds(10));
}

TEST(FailureDetector, OurOwnStallIsNotSilence) {
  FailureDetector detector;
  detector.expect_answer(true, {});
  EXPECT_EQ(detector.check(Clock::time_point(seconds(60)), {}, true), Verdict::ping);
}

TEST(Bounce, IsReportedAndCostsOtherPeersNoDatagram) {
  for (const char* host : {"127.0.0.1", ""}) {  // the second socket is dual-stack
    const auto socket = DatagramSocket::bind({host, 0}, {}).value();
    const Udp living;
    const Endpoint closed = *numeric_endpoint({"127.0.0.1", Udp().port()});
    for (const Endpoint& to : {closed, *numeric_endpoint({"127.0.0.1", living.port()})}) {
      socket->reserve()[0] = 'x';
      socket->commit({to}, 1);
      ASSERT_TRUE(socket->flush());
    }
    pollfd arrival{living.fd(), POLLIN, 0};
    EXPECT_EQ(poll(&arrival, 1, 5000), 1);
    const auto bounces = socket->take_bounces();
    ASSERT_EQ(bounces.size(), 1u);
    EXPECT_EQ(bounces[0].to, closed);
    EXPECT_EQ(bounces[0].head, "x");
    EXPECT_FALSE(socket->readable());
  }
}

class FailureDetection : public TransportTest {
 protected:
  void SetUp() override {
    TransportTest::SetUp();
    link_through_relay(a_, b_);
    exchange(a_, b_, 4, 65536);  // measures the round trip
  }
  bool lost() { return a_.downs[b_.id()] > 0; }
};

TEST_F(FailureDetection, AClosedPortEndsTheConnection) {
  relay_.reset();
  ASSERT_TRUE(a_.transport->send(b_.id(), Lane::small, "hello"));
  ASSERT_TRUE(until([&] { return lost(); }));
  EXPECT_THAT(a_.down_reason, HasSubstr("port is closed"));
}

TEST_F(FailureDetection, AFalseReportOfAClosedPortEndsNothing) {
  // The relay's old port bounces b's datagram, although a is alive and speaks from a new port.
  relay_->move();
  ASSERT_TRUE(b_.transport->send(a_.id(), Lane::small, "bounces"));
  b_.transport->flush();
  b_.transport->service(now());
  ASSERT_TRUE(a_.transport->send(b_.id(), Lane::small, "alive"));
  skip(seconds(2));
  EXPECT_EQ(b_.downs[a_.id()], 0) << b_.down_reason;
}

TEST_F(FailureDetection, ACutCableIsNoticedEvenIfEverythingWasAcknowledged) {
  a_.transport->set_urgent(true);
  skip(seconds(2));
  ASSERT_FALSE(lost()) << a_.down_reason;
  relay_->cut = true;
  skip(seconds(1) + 2 * milliseconds(a_.transport->stats(b_.id()).rtt_us / 1000));
  EXPECT_THAT(a_.down_reason, HasSubstr("no answer to pings"));
}

TEST_F(FailureDetection, APeerThatSuspendsItsHeartbeatsIsSilent) {
  a_.transport->set_urgent(true);
  b_.transport->suspend_heartbeats();
  std::erase(nodes_, &b_);
  const auto sent = b_.transport->stats(a_.id()).sent_bytes;
  ASSERT_TRUE(until([&] { return lost(); }));
  EXPECT_EQ(b_.transport->stats(a_.id()).sent_bytes, sent);
}

TEST_F(FailureDetection, AStalledPeerKeepsItsConnectionForThreeSeconds) {
  a_.transport->set_urgent(true);
  const auto stalled = Clock::now();
  step();
  std::erase(nodes_, &b_);
  ASSERT_TRUE(until([&] { return lost(); }));
  EXPECT_GE(Clock::now() - stalled, seconds(3));
}

}  // namespace
}  // namespace syncline::transport_test::failure_detector_cases
