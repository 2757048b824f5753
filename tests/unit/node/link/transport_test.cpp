#include <gmock/gmock.h>

#include "tests/unit/node/link/transport_fixture.h"

namespace syncline::transport_test::transport_cases {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST_F(TransportTest, EveryLaneCarriesMessagesOfAllSizesInOrder) {
  link(a_, b_);
  exchange(a_, b_, 2);
  EXPECT_EQ(a_.ups[b_.id()], 1);
  EXPECT_EQ(b_.ups[a_.id()], 1);
}

TEST_F(TransportTest, WorksWithoutBatchesAndWithoutAes) {
  a_.tuning.socket.batches = false;
  b_.tuning.ciphers = static_cast<std::uint8_t>(Cipher::chacha20_poly1305);
  link(a_, b_);
  exchange(a_, b_, 1);
}

TEST_F(TransportTest, ALossyNetworkDeliversEverythingOnceAndInOrder) {
  for (unsigned seed = 1; seed <= 3; ++seed) {
    Node a{1}, b{2};
    nodes_.clear();
    start({&a, &b});
    relay_ = std::make_unique<Relay>(port_of(b.address()), seed);
    relay_->faults = {.drop = 0.05, .duplicate = 0.05, .hold = 0.1};
    connect(a, b);
    exchange(a, b, 2, 262'144);
    EXPECT_EQ(a.downs[b.id()], 0) << "seed " << seed;
  }
}

TEST_F(TransportTest, SimultaneousDialsGiveOneConnection) {
  for (int round = 0; round < 25; ++round) {
    Node a{1}, b{2};
    nodes_.clear();
    start({&a, &b});
    a.transport->set_peers({b.as_peer({b.address()})});
    b.transport->set_peers({a.as_peer({a.address()})});
    ASSERT_TRUE(until([&] { return a.linked[b.id()] && b.linked[a.id()]; }));
    a.transport->send(b.id(), Lane::control, "from a");
    b.transport->send(a.id(), Lane::control, "from b");
    ASSERT_TRUE(until([&] { return !a.inbox.empty() && !b.inbox.empty(); }));
    skip(seconds(2));
    EXPECT_EQ(a.ups[b.id()] + b.ups[a.id()], 2);
    EXPECT_EQ(a.downs[b.id()] + b.downs[a.id()], 0) << a.down_reason << b.down_reason;
  }
}

// A handshake is repeated before its answer arrives. The caller may continue with either answer.
TEST_F(TransportTest, ADistantPeerConnectsOnItsFirstDial) {
  Node a(1), b(2);
  start({&a, &b});
  relay_ = std::make_unique<Relay>(port_of(b.address()));
  relay_->delay = milliseconds(100);
  const auto begin = Clock::now();
  connect(a, b);
  EXPECT_LT(Clock::now() - begin, seconds(2))
      << "an answered call was given up before another began";
}

// Whoever of the two had called, and whoever has the smaller key.
TEST_F(TransportTest, AKilledPeerThatRestartsReconnectsAtOnce) {
  for (const auto& [survivor, victim] : {std::pair{1, 2}, {2, 1}}) {
    Node a{static_cast<std::uint8_t>(survivor)}, b{static_cast<std::uint8_t>(victim)};
    nodes_.clear();
    link_through_relay(a, b);
    relay_->cut = true;  // what its destructor says must not arrive, as after kill -9
    b.transport.reset();
    b.linked.clear();
    relay_->cut = false;
    b.start();
    b.transport->set_peers({a.as_peer({a.address()})});
    const auto begin = Clock::now();
    ASSERT_TRUE(until([&] { return a.ups[b.id()] == 2 && b.ups[a.id()] == 2; }));
    EXPECT_LT(Clock::now() - begin, seconds(1));
    EXPECT_EQ(a.downs[b.id()], 1);
    a.transport->send(b.id(), Lane::small, "again");
    ASSERT_TRUE(until([&] { return !b.inbox.empty(); }));
  }
  nodes_.clear();
}

TEST_F(TransportTest, AStoppedPeerIsDetectedAtOnceAndReconnectedWhenItReturns) {
  link(a_, b_);
  b_.transport.reset();
  b_.linked.clear();
  ASSERT_TRUE(until([&] { return !a_.linked[b_.id()]; }, seconds(2)));
  EXPECT_THAT(a_.down_reason, HasSubstr("stopping"));
  b_.start();
  b_.transport->set_peers({a_.as_peer({})});
  ASSERT_TRUE(until([&] { return a_.linked[b_.id()]; }));
}

TEST_F(TransportTest, ASilentPeerIsDisconnectedWithinTenSeconds) {
  link_through_relay(a_, b_);
  skip(seconds(30));
  EXPECT_TRUE(a_.linked[b_.id()]) << a_.down_reason;
  relay_->cut = true;
  skip(seconds(10));
  EXPECT_FALSE(a_.linked[b_.id()]);
  EXPECT_FALSE(b_.linked[a_.id()]);
  EXPECT_THAT(a_.down_reason, HasSubstr("no answer"));
  relay_->cut = false;
  skip(seconds(7));
  EXPECT_TRUE(a_.linked[b_.id()]);
}

// Between its link with one and the next call to another a node would serve readers of whom the
// other knows nothing.
TEST_F(TransportTest, AfterANewConnectionOtherPeersAreDialedAtOnce) {
  Node c{3};
  start({&a_, &b_, &c});
  relay_ = std::make_unique<Relay>(port_of(c.address()));
  relay_->cut = true;
  a_.transport->set_peers({b_.as_peer({}), c.as_peer({relay_->address()})});
  c.transport->set_peers({a_.as_peer({})});
  skip(seconds(20));
  while (a_.transport->service(now()) - now() < seconds(3))
    skip(milliseconds(50));  // its next call is so far away
  relay_->cut = false;
  b_.transport->set_peers({a_.as_peer({a_.address()})});
  ASSERT_TRUE(until([&] { return a_.linked[b_.id()]; }, seconds(2)));
  EXPECT_TRUE(until([&] { return a_.linked[c.id()] && c.linked[a_.id()]; }, seconds(1)));
  nodes_.clear();
}

TEST_F(TransportTest, ASilentPeerThatOwesAnAcknowledgementIsDisconnectedSooner) {
  link_through_relay(a_, b_);
  skip(seconds(30));
  relay_->cut = true;
  ASSERT_TRUE(a_.transport->send(b_.id(), Lane::small, "are you there?"));
  skip(milliseconds(3'500));
  EXPECT_TRUE(a_.linked[b_.id()]) << a_.down_reason;
  skip(seconds(1));
  EXPECT_FALSE(a_.linked[b_.id()]);
  EXPECT_THAT(a_.down_reason, HasSubstr("no acknowledgement"));
}

TEST_F(TransportTest, AStallOfOurOwnIsNotThePeersSilence) {
  link(a_, b_);
  for (int round = 0; round < 3; ++round) {
    ASSERT_TRUE(a_.transport->send(b_.id(), Lane::small, "on its way"));
    a_.transport->flush();
    step();
    ASSERT_TRUE(b_.transport->send(a_.id(), Lane::small, "unanswered"));
    b_.transport->flush();
    skipped_ += seconds(15);  // stopped, and the answer waits in the socket
    skip(seconds(2));
    ASSERT_TRUE(a_.linked[b_.id()]) << a_.down_reason;
    ASSERT_TRUE(b_.linked[a_.id()]) << b_.down_reason;
  }
  EXPECT_EQ(a_.ups[b_.id()], 1);
  EXPECT_EQ((a_.inbox[{b_.id(), Lane::small}].size()), 3u);
  EXPECT_EQ((b_.inbox[{a_.id(), Lane::small}].size()), 3u);
}

TEST_F(TransportTest, AMessageSentRightAfterAStallIsAcknowledged) {
  link(a_, b_);
  skipped_ += seconds(5);  // between service() and flush(): the disk held up the work of this turn
  ASSERT_TRUE(a_.transport->send(b_.id(), Lane::small, "late"));
  a_.transport->flush();
  skip(milliseconds(500));
  EXPECT_EQ((b_.inbox[{a_.id(), Lane::small}].size()), 1u);
  EXPECT_LT(a_.transport->stats(b_.id()).rtt_us, 1'000'000u);
  skip(seconds(12));
  EXPECT_TRUE(a_.linked[b_.id()]) << a_.down_reason;
}

TEST_F(TransportTest, AfterALongStallADeadPeerIsDetectedSoon) {
  link_through_relay(a_, b_);
  relay_->cut = true;
  skipped_ += seconds(60);
  skip(seconds(4));
  EXPECT_FALSE(a_.linked[b_.id()]);
}

TEST_F(TransportTest, AnIdleConnectionCostsLessThanAHundredBytesASecond) {
  link_through_relay(a_, b_);
  skip(seconds(5));
  relay_->bytes = 0;
  skip(seconds(100));
  EXPECT_LT(relay_->bytes, 100u * 100u);
}

TEST_F(TransportTest, KeysAreRenewedUnderTrafficWithoutAGap) {
  a_.tuning.keys.rekey_after_ms = 1000;
  link_through_relay(a_, b_);
  int sent = 0, got = 0;
  b_.on_message = [&](Lane, BytesView message) { EXPECT_EQ(message, std::to_string(got++)); };
  for (int i = 0; i < 400; ++i) {
    ASSERT_TRUE(a_.transport->send(b_.id(), Lane::small, std::to_string(sent++)));
    skip(milliseconds(50));
  }
  ASSERT_TRUE(until([&] { return got == sent; }));
  EXPECT_GE(relay_->types[static_cast<std::uint8_t>(DatagramType::init)], 5u);
  EXPECT_EQ(a_.downs[b_.id()] + b_.downs[a_.id()], 0) << a_.down_reason;
  EXPECT_EQ(a_.ups[b_.id()], 1);
}

TEST_F(TransportTest, AConnectionFollowsItsPeerToAnotherAddress) {
  link_through_relay(a_, b_);
  relay_->move();
  a_.transport->send(b_.id(), Lane::small, "from elsewhere");
  ASSERT_TRUE(until([&] { return b_.inbox.size() == 1; }));
  b_.transport->send(a_.id(), Lane::small, "back");
  ASSERT_TRUE(until([&] { return a_.inbox.size() == 1; }, seconds(2)));
  EXPECT_EQ(a_.ups[b_.id()], 1);
}

// A link uses a larger MTU if the path allows it, and still works if not.
TEST_F(TransportTest, DatagramsGrowToThePathMtu) {
  for (const auto& [mtu, longest] : {std::pair<std::size_t, std::size_t>{1300, 1232},
                                     {1400, 1372},
                                     {1472, 1472},
                                     {9000, 4125}}) {
    Node a(1), b(2);
    nodes_.clear();
    for (Node* node : {&a, &b}) node->tuning.datagram_bytes = PathMtu::kBase;
    start({&a, &b});
    relay_ = std::make_unique<Relay>(port_of(b.address()));
    relay_->mtu = mtu;
    connect(a, b);
    skip(seconds(12));  // the probes that are lost are sent again
    relay_->longest = 0;
    const Bytes message = pattern(500'000, 1);
    ASSERT_TRUE(a.transport->send(b.id(), Lane::bulk, message));
    ASSERT_TRUE(b.transport->send(a.id(), Lane::bulk, message));
    ASSERT_TRUE(until([&] {
      return !b.inbox[{a.id(), Lane::bulk}].empty() && !a.inbox[{b.id(), Lane::bulk}].empty();
    }));
    EXPECT_EQ(b.inbox.at({a.id(), Lane::bulk}).front(), message);
    EXPECT_EQ(relay_->longest, longest) << "at " << mtu;
    EXPECT_EQ(a.downs[b.id()] + b.downs[a.id()], 0);
    nodes_.clear();
  }
}

// Small messages go on to arrive, so that the link passes for well.
TEST_F(TransportTest, ReconnectsIfThePathMtuShrinks) {
  Node a(1), b(2);
  for (Node* node : {&a, &b}) node->tuning.datagram_bytes = PathMtu::kBase;
  start({&a, &b});
  relay_ = std::make_unique<Relay>(port_of(b.address()));
  connect(a, b);
  ASSERT_TRUE(until([&] { return relay_->longest == PathMtu::kLongest; }));
  skip(seconds(1));
  relay_->mtu = 1400;
  const Bytes message = pattern(500'000, 1);
  ASSERT_TRUE(a.transport->send(b.id(), Lane::bulk, message));
  for (int i = 0; i < 20 && a.downs[b.id()] == 0; ++i) {
    a.transport->send(b.id(), Lane::control, "still here");
    skip(seconds(1));
  }
  EXPECT_EQ(a.downs[b.id()], 1);
  ASSERT_TRUE(until([&] { return a.linked[b.id()] && b.linked[a.id()]; }));
  ASSERT_TRUE(a.transport->send(b.id(), Lane::bulk, message));
  EXPECT_TRUE(until([&] { return !b.inbox[{a.id(), Lane::bulk}].empty(); }));
}

TEST_F(TransportTest, ARemovedMemberIsCutOff) {
  link(a_, b_);
  b_.transport->set_peers({});
  ASSERT_TRUE(until([&] { return !a_.linked[b_.id()] && !b_.linked[a_.id()]; }));
  EXPECT_TRUE(a_.disowned_by.empty()) << "to be on no list proves nothing";
  ASSERT_TRUE(until([&] { return a_.dial_reason.find("list of servers") != std::string::npos; }));
  EXPECT_THAT(b_.refused_reason, HasSubstr("list of servers"));
  EXPECT_EQ(a_.ups[b_.id()], 1);
}

TEST_F(TransportTest, ARemovedMemberThatDialsLearnsOfItsRemoval) {
  start({&a_, &b_});
  LinkPeer gone = a_.as_peer({a_.address()});
  gone.gone = true;
  b_.transport->set_peers({gone});
  a_.transport->set_peers({b_.as_peer({b_.address()})});
  ASSERT_TRUE(until([&] { return a_.disowned_by[b_.id()] > 0; }));
  EXPECT_EQ(b_.ups[a_.id()], 0);
  EXPECT_TRUE(b_.disowned_by.empty());
}

TEST_F(TransportTest, ADialedRemovedMemberIsNotifiedAndItsMessagesAreDropped) {
  start({&a_, &b_});
  LinkPeer gone = a_.as_peer({a_.address()});
  gone.gone = true;
  a_.transport->set_peers({b_.as_peer({})});
  b_.transport->set_peers({gone});
  ASSERT_TRUE(until([&] { return a_.linked[b_.id()]; }));
  a_.transport->send(b_.id(), Lane::control, Bytes("hello"));
  EXPECT_TRUE(until([&] { return a_.disowned_by[b_.id()] > 0; }, seconds(2)));
  EXPECT_TRUE(b_.inbox.empty());
  EXPECT_EQ(b_.ups[a_.id()], 0);
}

TEST_F(TransportTest, ADialedRemovedMemberIsNotifiedEvenIfItSendsNothing) {
  start({&a_, &b_});
  LinkPeer gone = a_.as_peer({a_.address()});
  gone.gone = true;
  a_.transport->set_peers({b_.as_peer({})});
  b_.transport->set_peers({gone});
  ASSERT_TRUE(until([&] { return a_.linked[b_.id()]; }));
  skip(seconds(6));
  EXPECT_GT(a_.disowned_by[b_.id()], 0);
  EXPECT_EQ(b_.ups[a_.id()], 0);
}

TEST_F(TransportTest, ARemovedMemberThatRejectsItsRemovalRedialsRarely) {
  start({&a_, &b_});
  LinkPeer gone = a_.as_peer({});
  gone.gone = true;
  b_.transport->set_peers({gone});
  a_.transport->set_peers({b_.as_peer({b_.address()})});
  const auto began = now();
  ASSERT_TRUE(until([&] { return a_.disowned_by[b_.id()] > 0; }));
  skip(seconds(12));
  EXPECT_LE(a_.disowned_by[b_.id()], 1 + (now() - began) / seconds(5));

  b_.transport->set_peers({a_.as_peer({})});
  EXPECT_TRUE(until([&] { return b_.linked[a_.id()]; })) << "the eviction may become void";
}

TEST_F(TransportTest, AMemberThatIsRemovedWhileConnectedIsNotified) {
  link(a_, b_);
  LinkPeer gone = a_.as_peer({a_.address()});
  gone.gone = true;
  b_.transport->set_peers({gone});
  ASSERT_TRUE(until(
      [&] { return a_.disowned_by[b_.id()] > 0 && !a_.linked[b_.id()] && !b_.linked[a_.id()]; }));
  EXPECT_TRUE(b_.disowned_by.empty());
}

TEST_F(TransportTest, DialingANodeOfAnotherClusterFailsWithThatReason) {
  a_.options.cluster.bytes.fill(9);
  start({&a_, &b_});
  a_.transport->set_peers({b_.as_peer({b_.address()})});
  b_.transport->set_peers({a_.as_peer({})});
  ASSERT_TRUE(until([&] { return !a_.dial_reason.empty(); }));
  EXPECT_THAT(a_.dial_reason, HasSubstr("another cluster"));
}

TEST_F(TransportTest, AWrongClusterSecretGivesNoConnection) {
  a_.options.cluster_psk = filled_key(9);
  start({&a_, &b_});
  a_.transport->set_peers({b_.as_peer({b_.address()})});
  b_.transport->set_peers({a_.as_peer({})});
  ASSERT_TRUE(until([&] { return !a_.dial_reason.empty(); }));
  EXPECT_THAT(a_.dial_reason, HasSubstr("secret"));
  skip(seconds(5));
  EXPECT_EQ(a_.ups[b_.id()] + b_.ups[a_.id()], 0);
}

TEST_F(TransportTest, AnUnansweredDialIsReported) {
  start({&a_});
  const std::string nowhere = "127.0.0.1:" + std::to_string(Udp().port());
  a_.transport->set_peers({b_.as_peer({nowhere})});
  skip(seconds(3));
  EXPECT_THAT(a_.dial_reason, HasSubstr("no answer from " + nowhere));
}

TEST_F(TransportTest, AHostNameIsLookedUp) {
  start({&a_, &b_});
  const std::string port = std::to_string(port_of(b_.address()));
  a_.transport->set_peers({b_.as_peer({"no-such-host.invalid:" + port, "localhost:" + port})});
  b_.transport->set_peers({a_.as_peer({})});
  ASSERT_TRUE(until([&] { return a_.linked[b_.id()]; }, seconds(60)));
}

TEST_F(TransportTest, Ipv6Works) {
  a_.options.listen = b_.options.listen = "[::1]:0";
  auto probe = LinkTransport::create(a_.options, {}, a_);
  if (!probe) GTEST_SKIP() << "skipped: needs IPv6";
  link(a_, b_);
  EXPECT_THAT(a_.transport->stats(b_.id()).address, StartsWith("[::1]:"));
  exchange(a_, b_, 1);
}

TEST_F(TransportTest, TheWildcardAddressAcceptsIpv4Peers) {
  a_.options.listen = "*:0";
  start({&a_, &b_});
  const std::string port = std::to_string(port_of(a_.address()));
  b_.transport->set_peers({a_.as_peer({"127.0.0.1:" + port})});
  a_.transport->set_peers({b_.as_peer({})});
  ASSERT_TRUE(until([&] { return a_.linked[b_.id()] && b_.linked[a_.id()]; }));
  EXPECT_THAT(a_.transport->stats(b_.id()).address, StartsWith("127.0.0.1:"));
}

TEST_F(TransportTest, APortInUseIsAnErrorThatNamesIt) {
  start({&a_});
  b_.options.listen = a_.address();
  const auto made = LinkTransport::create(b_.options, {}, b_);
  ASSERT_FALSE(made);
  EXPECT_EQ(made.error().code, Error::Code::exists);
  EXPECT_THAT(made.error().message, HasSubstr(a_.address()));
  b_.options.listen = "nonsense";
  EXPECT_FALSE(LinkTransport::create(b_.options, {}, b_));
}

}  // namespace
}  // namespace syncline::transport_test::transport_cases
