// How the lanes share a connection, and how a lane cuts its messages into chunks.
#include <gmock/gmock.h>

#include "protocol/limits.h"
#include "tests/unit/node/link/transport_fixture.h"

namespace syncline::transport_test::transport_lanes_cases {
namespace {

using ::testing::HasSubstr;

TEST_F(TransportTest, ASmallMessageOvertakesBulk) {
  link(a_, b_);
  std::size_t before_small = 0;
  bool small_came = false;
  b_.on_message = [&](Lane lane, BytesView) {
    if (lane == Lane::small) {
      small_came = true;
      before_small = b_.received_bytes[2];
    }
  };
  const Bytes piece(256 * 1024, 'x');
  std::size_t queued = 0;
  const auto fill = [&] {
    while (a_.transport->send(b_.id(), Lane::bulk, piece)) queued += piece.size();
    return true;
  };
  ASSERT_TRUE(until([&] { return fill() && b_.received_bytes[2] > 32'000'000; }));
  const std::size_t done = b_.received_bytes[2];
  a_.transport->send(b_.id(), Lane::small, Bytes(64 * 1024, 's'));
  ASSERT_TRUE(until([&] { return fill() && small_came; }));
  // It waits for what is on the way, not for the 4 MiB in the queue as well.
  EXPECT_LE(before_small - done, limits::link_window_bytes + 512 * 1024);
}

TEST_F(TransportTest, ABurstOfSmallMessagesSharesTheConnectionWithBulk) {
  link(a_, b_);
  std::optional<std::size_t> before_bulk;
  b_.on_message = [&](Lane lane, BytesView) {
    if (lane == Lane::bulk) before_bulk = b_.received_bytes[1];
  };
  while (a_.transport->send(b_.id(), Lane::small, Bytes(64 * 1024, 's'))) continue;
  ASSERT_TRUE(a_.transport->send(b_.id(), Lane::bulk, Bytes(256 * 1024, 'x')));
  ASSERT_TRUE(until([&] { return before_bulk.has_value(); }));
  EXPECT_LE(*before_bulk, limits::link_small_queue_bytes / 2);
}

TEST_F(TransportTest, ABurstKeepsTheQueueOfASlowPathShort) {
  link_through_relay(a_, b_);
  relay_->bytes_per_second = 1'250'000;
  relay_->queue_bytes = 280'000;
  b_.on_message = [](Lane, BytesView) {};
  const Bytes message(64 * 1024, 's');
  std::size_t measured_from = 0;
  // Slow start fills the queue at first, so wait for a stretch in which it stays short.
  EXPECT_TRUE(until([&] {
    while (a_.transport->send(b_.id(), Lane::small, message)) continue;
    if (std::exchange(relay_->most_queued, 0) > 200'000) measured_from = b_.received_bytes[1];
    return b_.received_bytes[1] > measured_from + 1'000'000;
  }));
}

TEST_F(TransportTest, ManySmallMessagesFillAHighLatencyPath) {
  start({&a_, &b_});
  relay_ = std::make_unique<Relay>(port_of(b_.address()));
  relay_->delay = milliseconds(150);  // so long that a slow processor fills it too
  connect(a_, b_);
  b_.on_message = [](Lane, BytesView) {};
  const Bytes message(64 * 1024, 's');
  const auto fill = [&] {
    while (a_.transport->send(b_.id(), Lane::small, message)) {
    }
    return true;
  };
  EXPECT_TRUE(until([&] { return fill() && relay_->most_under_way > 1'500'000; }))
      << relay_->most_under_way;
}

TEST_F(TransportTest, QueuesAreBoundedAndSignalFreeCapacity) {
  link(a_, b_);
  const Bytes piece(limits::message_bytes, 'x');
  for (Lane lane : {Lane::small, Lane::bulk}) {
    int taken = 0;
    while (a_.transport->send(b_.id(), lane, piece)) ++taken;
    EXPECT_GE(taken, 2);
    EXPECT_LE(taken, 4);
    EXPECT_LE(a_.transport->queued_bytes(b_.id(), lane), 4u * 1024 * 1024);
    ASSERT_TRUE(until([&] { return a_.writables[static_cast<std::size_t>(lane)] == 1; }));
  }
  EXPECT_TRUE(a_.linked[b_.id()]);
}

TEST_F(TransportTest, AControlQueueOverflowClosesTheConnectionWithAReason) {
  link_through_relay(a_, b_);
  relay_->cut = true;
  const Bytes piece(limits::message_bytes, 'x');
  for (std::size_t sent = 0; sent < 2 * limits::link_control_queue_bytes; sent += piece.size())
    a_.transport->send(b_.id(), Lane::control, piece);
  ASSERT_TRUE(until([&] { return !a_.linked[b_.id()]; }, seconds(2)));
  EXPECT_THAT(a_.down_reason, HasSubstr("control"));
}

TEST(LinkLane, MessagesSurviveAnyChunkSize) {
  for (std::size_t chunk_bytes : {1u, 3u, 5u, 64u, 1000u, 100'000u}) {
    LaneSender sender(chunk_bytes);
    LaneReceiver receiver;
    std::vector<Bytes> sent, got;
    for (std::size_t size : {0u, 1u, 3u, 4u, 5u, 63u, 64u, 999u, 5000u}) {
      sent.push_back(pattern(size, static_cast<unsigned>(size)));
      sender.push({sent.back()});
      const Bytes part = sent.back();
      sent.push_back("head" + part + part + "tail");
      sender.push({Bytes("head"), part, part, Bytes("tail")});
    }
    for (SharedBytes chunk = sender.pop(); !chunk.empty(); chunk = sender.pop()) {
      EXPECT_LE(chunk.size(), chunk_bytes);
      receiver.feed(chunk);
      while (const auto message = receiver.next()) got.emplace_back(*message);
    }
    EXPECT_EQ(got, sent) << chunk_bytes;
    EXPECT_EQ(sender.bytes(), 0u);
    EXPECT_FALSE(receiver.broken());
  }
}

TEST(LinkLane, ALengthAboveTheLimitIsRefusedAtOnce) {
  LaneReceiver receiver;
  receiver.feed(BytesView("\x01\x00\x10\x00", 4));  // limits::message_bytes + 1
  EXPECT_EQ(receiver.next(), std::nullopt);
  EXPECT_TRUE(receiver.broken());
}

}  // namespace
}  // namespace syncline::transport_test::transport_lanes_cases
