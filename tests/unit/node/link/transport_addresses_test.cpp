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

}  // namespace
}  // namespace syncline::transport_test::addresses_cases
