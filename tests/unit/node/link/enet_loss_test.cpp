// A datagram that is lost on a long line, in simulated time.
#include <gtest/gtest.h>

#include <deque>

#include "node/link/enet_link.h"

namespace syncline::enet_loss_cases {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kOneWay{20};
constexpr std::size_t kDatagramBytes = 1300;

struct End : EnetWire {
  Clock::time_point now{std::chrono::hours(1)};
  End* other = nullptr;
  std::deque<std::pair<Clock::time_point, Bytes>> coming;
  bool loses = false;  // what is sent now

  void enet_send(std::span<const BytesView> pieces) override {
    if (loses) return;
    Bytes datagram;
    for (const BytesView piece : pieces) datagram += piece;
    other->coming.emplace_back(now + kOneWay, std::move(datagram));
  }
  std::size_t enet_receive(std::span<std::uint8_t> out) override {
    if (coming.empty() || coming.front().first > now) return 0;
    const Bytes datagram = std::move(coming.front().second);
    coming.pop_front();
    std::copy(datagram.begin(), datagram.end(), out.begin());
    return datagram.size();
  }
};

class EnetLossTest : public ::testing::Test {
 protected:
  EnetLossTest() {
    a_.other = &b_;
    b_.other = &a_;
    from_ = EnetLink::create({true, kDatagramBytes}, a_);
    to_ = EnetLink::create({false, kDatagramBytes}, b_);
    for (EnetLink* link : {from_.get(), to_.get()}) link->set_window(1 << 20);
    pass(milliseconds(200));
    for (int i = 0; i < 50; ++i) {
      // ENet learns how long the line is
      send("warm");
      pass(milliseconds(20));
    }
    pass(milliseconds(200));
    arrived_.clear();
  }
  void send(const std::string& text) {
    from_->enqueue(0, Bytes(text));
    from_->flush(a_.now);
  }
  void pass(milliseconds time) {
    for (milliseconds t{0}; t < time; ++t) {
      a_.now += milliseconds(1);
      b_.now += milliseconds(1);
      from_->service(a_.now, {[] {}, [](std::uint32_t) {}, [](std::size_t, BytesView) {}});
      to_->service(b_.now, {[] {}, [](std::uint32_t) {},
                            [this](std::size_t, BytesView chunk) { arrived_ += chunk; }});
    }
  }

  End a_, b_;
  std::unique_ptr<EnetLink> from_, to_;
  std::string arrived_;
};

TEST_F(EnetLossTest, AnOvertakenPacketIsRetransmittedAtOnce) {
  a_.loses = true;
  send("1");
  a_.loses = false;
  pass(milliseconds(10));
  send("2");
  pass(2 * kOneWay + milliseconds(2));  // the second is known to have come
  EXPECT_EQ(arrived_, "") << "each lane keeps its order";
  pass(kOneWay);
  EXPECT_EQ(arrived_, "12");
  EXPECT_EQ(from_->path().lost, 1u);
}

// ENet keeps such data in another list than its other commands.
TEST_F(EnetLossTest, DataThatIsNotSentYetSetsTheTimer) {
  ASSERT_GT(from_->next_timer(a_.now), a_.now + milliseconds(100));
  from_->enqueue(0, Bytes("1"));
  EXPECT_EQ(from_->next_timer(a_.now), a_.now + milliseconds(1));
}

TEST_F(EnetLossTest, AReorderedPacketIsNotCountedAsLost) {
  for (const char* text : {"1", "2", "3", "4"}) {
    send(text);
    pass(milliseconds(2));
  }
  std::swap(b_.coming.at(b_.coming.size() - 1), b_.coming.at(b_.coming.size() - 2));
  std::swap(b_.coming.at(b_.coming.size() - 1).first, b_.coming.at(b_.coming.size() - 2).first);
  pass(milliseconds(200));
  EXPECT_EQ(arrived_, "1234");
  EXPECT_EQ(from_->path().lost, 0u);
}

}  // namespace
}  // namespace syncline::enet_loss_cases
