// A link gives up batches of datagrams if they get lost, and only then.
#include <netinet/udp.h>

#include "tests/unit/node/link/transport_fixture.h"

namespace syncline::transport_test::batches_cases {
namespace {

struct LostBatchesTest : TransportTest {
  void SetUp() override {
    TransportTest::SetUp();
    link_through_relay(a_, b_);
  }
  // With UDP_GRO, the relay takes a batch for one long datagram, which the peer cannot read.
  void lose_batches() {
    for (const int fd : relay_->fds()) lose_batches_at(fd);
  }
  void lose_the_receivers_batches() { lose_batches_at(relay_->fds().back()); }
  static void lose_batches_at(int fd) {
    const int on = 1;
    ASSERT_EQ(setsockopt(fd, SOL_UDP, UDP_GRO, &on, sizeof on), 0);
  }
  void send_photo() { ASSERT_TRUE(a_.transport->send(b_.id(), Lane::bulk, pattern(300'000, 1))); }
  bool has_photo() { return !b_.inbox[{a_.id(), Lane::bulk}].empty(); }
  bool has_seen_a_batch() const { return relay_->longest > PathMtu::kLongest; }
};

TEST_F(LostBatchesTest, TheLinkGoesOnWithSingleDatagrams) {
  lose_batches();
  send_photo();
  skip(seconds(8));
  EXPECT_TRUE(until([&] { return has_photo(); }));
  EXPECT_TRUE(has_seen_a_batch());
  EXPECT_EQ(a_.downs[b_.id()], 0) << a_.down_reason;
}

// A node that only acknowledges has no lane that could stall, so it cannot notice such a loss.
TEST_F(LostBatchesTest, AcknowledgementsArriveFromAReceiverThatLosesBatches) {
  lose_the_receivers_batches();
  // One datagram acknowledges at most 32 others, so the first window already needs several.
  ASSERT_TRUE(a_.transport->send(b_.id(), Lane::control, pattern(500'000, 1)));
  EXPECT_TRUE(until([&] { return !b_.inbox[{a_.id(), Lane::control}].empty(); }));
  send_photo();
  EXPECT_TRUE(until([&] { return has_photo(); }));
  EXPECT_EQ(a_.downs[b_.id()], 0) << a_.down_reason;
}

TEST_F(LostBatchesTest, AShortOutageIsNoReasonToGiveUpBatches) {
  relay_->cut = true;
  send_photo();
  skip(milliseconds(3200));
  relay_->cut = false;
  ASSERT_TRUE(until([&] { return has_photo(); }));
  skip(seconds(8));
  ASSERT_EQ(a_.downs[b_.id()], 0) << a_.down_reason;
  lose_batches();
  send_photo();
  EXPECT_TRUE(until([&] { return has_seen_a_batch(); }));
}

}  // namespace
}  // namespace syncline::transport_test::batches_cases
