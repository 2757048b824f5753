// Tests batches of datagrams, and host names that do not resolve.
#include <netinet/udp.h>

#include <future>

#include "tests/unit/node/link/transport_fixture.h"

namespace syncline::datagram_cases {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using transport_test::port_of;
using transport_test::TransportTest;
using transport_test::Udp;

constexpr std::size_t kBytes = 1000;

void send_some(DatagramSocket& socket, const Endpoint& to) {
  for (int i = 0; i < 8; ++i) {
    socket.reserve();
    socket.commit({to}, kBytes);
  }
  socket.flush();
}

TEST(OwnAddresses, AddressesInAPeersNetworkComeFirst) {
  using Texts = std::vector<std::string>;
  const auto sorted = [](const Texts& peers) {
    Texts own{"[fd77::1]:1", "172.17.0.1:1", "10.0.0.1:1", "10.0.7.1:1"};
    sort_by_nearness(own, peers);
    return own;
  };
  EXPECT_EQ(sorted({"10.0.7.2:1"}),
            (Texts{"10.0.7.1:1", "10.0.0.1:1", "172.17.0.1:1", "[fd77::1]:1"}));
  EXPECT_EQ(sorted({"[fd77::2]:1"}).front(), "[fd77::1]:1");
  EXPECT_EQ(sorted({"web2:1"}), (Texts{"172.17.0.1:1", "10.0.0.1:1", "10.0.7.1:1", "[fd77::1]:1"}));
}

TEST(OwnAddresses, ASharedPrivateNetworkComesBeforeANearerPublicOne) {
  std::vector<std::string> own{"192.0.2.1:1", "172.17.0.1:1", "10.0.1.1:1"};
  sort_by_nearness(own, {"192.0.2.2:1"});
  EXPECT_EQ(own.front(), "192.0.2.1:1") << "no peer is known to be in a private network";
  sort_by_nearness(own, {"192.0.2.2:1", "10.0.2.3:1"});
  EXPECT_EQ(own.front(), "10.0.1.1:1");
}

TEST(PeerAddresses, PublicAddressesComeLast) {
  std::vector<std::string> all{"172.32.0.1:1", "[2001:db8::1]:1", "172.31.0.1:1", "web2:1",
                               "[fd77::1]:1",  "127.0.0.1:1",     "192.168.0.1:1"};
  put_public_last(all);
  EXPECT_EQ(all, (std::vector<std::string>{"172.31.0.1:1", "web2:1", "[fd77::1]:1", "127.0.0.1:1",
                                           "192.168.0.1:1", "172.32.0.1:1", "[2001:db8::1]:1"}));
}

TEST(DatagramSocket, AnUnreachablePeerDoesNotDisableSegmentationOffload) {
  auto socket = DatagramSocket::bind({"127.0.0.1", 0}, {});
  ASSERT_TRUE(socket);
  const Udp peer;
  const int on = 1;
  setsockopt(peer.fd(), SOL_UDP, UDP_GRO, &on, sizeof on);
  const auto comes_together = [&] {
    send_some(**socket, *numeric_endpoint({"127.0.0.1", peer.port()}));
    std::size_t longest = 0;
    while (const auto got = peer.receive()) longest = std::max(longest, got->second.size());
    return longest > kBytes;
  };
  if (!comes_together()) GTEST_SKIP() << "skipped: needs UDP segmentation offload";
  send_some(**socket, *numeric_endpoint({"255.255.255.255", 9}));  // refused by this host itself
  EXPECT_TRUE(comes_together());
}

// A name server that says nothing before the test lets it.
class DeadNameServer : public TransportTest {
 protected:
  void SetUp() override {
    TransportTest::SetUp();
    a_.tuning.look_up = [over = over_.get_future().share()](const HostPort&) {
      over.wait();
      return std::vector<Endpoint>{};
    };
    start({&a_, &b_});
  }
  std::string name_of_b() { return "b.example:" + std::to_string(port_of(b_.address())); }
  std::promise<void> over_;
};

TEST_F(DeadNameServer, DoesNotDelayDialingOtherAddresses) {
  a_.transport->set_peers({b_.as_peer({name_of_b(), b_.address()})});
  b_.transport->set_peers({a_.as_peer({})});
  EXPECT_TRUE(until([&] { return a_.linked[b_.id()] && b_.linked[a_.id()]; }, seconds(5)));
}

TEST_F(DeadNameServer, IsNotAwaitedOnceThePeerHasConnected) {
  a_.transport->set_peers({b_.as_peer({name_of_b()})});
  a_.transport->service(now());
  b_.transport->set_peers({a_.as_peer({a_.address()})});
  ASSERT_TRUE(until([&] { return a_.linked[b_.id()] && b_.linked[a_.id()]; }));
  EXPECT_TRUE(
      until([&] { return a_.transport->service(now()) - now() > milliseconds(100); }, seconds(5)));
}

}  // namespace
}  // namespace syncline::datagram_cases
