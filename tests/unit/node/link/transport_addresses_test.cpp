// Which of a peer's addresses gets the link.
#include "tests/unit/node/link/transport_fixture.h"

namespace syncline::transport_test::addresses_cases {
namespace {

struct TwoAddressesTest : TransportTest {
  // The callee prefers the way through the relay, but is called directly. It has the greater key,
  // so it would give way in a simultaneous handshake. Returns whether the link goes through the
  // relay.
  bool takes_preferred_way(bool is_cut) {
    const bool is_a_smaller = a_.options.keys.public_key < b_.options.keys.public_key;
    Node &caller = is_a_smaller ? a_ : b_, &callee = is_a_smaller ? b_ : a_;
    start({&caller, &callee});
    relay_ = std::make_unique<Relay>(port_of(caller.address()));
    relay_->cut = is_cut;
    caller.transport->set_peers({callee.as_peer({callee.address()})});
    caller.transport->service(now());
    caller.transport->set_peers({callee.as_peer({})});  // its round of dials is over
    skipped_ += seconds(2);
    callee.transport->set_peers({caller.as_peer({relay_->address(), caller.address()})});
    EXPECT_TRUE(until([&] { return callee.linked[caller.id()]; }));
    return callee.transport->stats(caller.id()).address == relay_->address();
  }
};

TEST_F(TwoAddressesTest, ADialFromTheSecondAddressDoesNotDisplaceTheFirst) {
  EXPECT_TRUE(takes_preferred_way(false));
}

TEST_F(TwoAddressesTest, TheSecondAddressIsUsedIfTheFirstIsSilent) {
  EXPECT_FALSE(takes_preferred_way(true));
}

// The kernel's own choice for an answer to 127.0.0.1 would be 127.0.0.1.
struct CalledAddressTest : TransportTest {
  void expect_answers_from_the_called_address(const std::string& listen) {
    b_.options.listen = listen;
    start({&a_, &b_});
    const std::string called = "127.0.0.77:" + std::to_string(port_of(b_.address()));
    a_.transport->set_peers({b_.as_peer({called})});
    b_.transport->set_peers({a_.as_peer({})});
    ASSERT_TRUE(until([&] { return a_.linked[b_.id()] && b_.linked[a_.id()]; }));
    EXPECT_EQ(a_.transport->stats(b_.id()).address, called);
    exchange(a_, b_, 1);
    EXPECT_EQ(a_.transport->stats(b_.id()).address, called);
  }
};

TEST_F(CalledAddressTest, AnIpv4SocketAnswersFromIt) {
  expect_answers_from_the_called_address("0.0.0.0:0");
}

TEST_F(CalledAddressTest, ADualStackSocketAnswersFromIt) {
  expect_answers_from_the_called_address("[::]:0");
}

TEST(DatagramSocket, SendsFromAnotherAddressIfTheSourceIsGone) {
  for (const char* host : {"0.0.0.0", ""}) {
    const auto socket = DatagramSocket::bind({host, 0}, {}).value();
    const Udp peer;
    socket->reserve()[0] = 'x';
    socket->commit(
        {*numeric_endpoint({"127.0.0.1", peer.port()}), *numeric_endpoint({"192.0.2.1", 0})}, 1);
    ASSERT_TRUE(socket->flush());
    pollfd arrival{peer.fd(), POLLIN, 0};
    EXPECT_EQ(poll(&arrival, 1, 5000), 1) << host;
  }
}

}  // namespace
}  // namespace syncline::transport_test::addresses_cases
