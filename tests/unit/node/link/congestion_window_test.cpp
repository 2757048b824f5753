// Tests the congestion window in simulated time, on lines with a rate, a queue, delay and loss.
#include <gtest/gtest.h>

#include <deque>
#include <random>

#include "node/link/congestion_window.h"
#include "protocol/limits.h"

namespace syncline::window_cases {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint64_t kDatagram = 1315, kDatagrams = 16;  // a link hands over so many at once
constexpr std::chrono::microseconds kTick{100};

struct Line {
  double mbit = 0;
  milliseconds rtt{40}, queue{20};  // `queue`: what would have to wait longer is lost
  double loss = 0;
  milliseconds pause{0};  // for which the sender does not run, ten times a second
  milliseconds late{0};   // how much later every answer comes, for half a second of each
  bool idle = false;      // there is nothing to send but now and then a datagram
};

// A sender that always has more to send.
struct Flow {
  CongestionWindow window;
  EnetLink::Path path{.datagram_bytes = kDatagram};
  std::uint64_t in_flight = 0, arrived = 0;
  double smoothed_ms = 0;
  double tcp = 0;  // above 0: the window of a sender that grows by a datagram a round trip and
                   // shrinks with every loss
  Clock::time_point shrunk{};
};

class Road {
 public:
  explicit Road(const Line& at, std::size_t flows = 1) : line(at), flows_(flows) {}

  // How much of the line was used in that time, in percent.
  double run(milliseconds time) {
    const std::uint64_t before = arrived();
    for (const auto end = now_ + time; now_ < end; now_ += kTick)
      if (now_.time_since_epoch() % milliseconds(97) >= line.pause) step();
    return static_cast<double>(arrived() - before) * 8e-4 / line.mbit /
           std::chrono::duration<double>(time).count();
  }
  Flow& flow(std::size_t i) { return flows_[i]; }
  Clock::time_point now() const { return now_; }
  // Both since the last call.
  double lost_percent() {
    double sent = 0, lost = 0;
    for (const Flow& f : flows_) {
      sent += static_cast<double>(f.path.sent);
      lost += static_cast<double>(f.path.lost);
    }
    return 100 * (lost - std::exchange(lost_, lost)) / (sent - std::exchange(sent_, sent));
  }
  milliseconds longest_queue() {
    return std::chrono::duration_cast<milliseconds>(std::exchange(longest_, {}));
  }

  Line line;

 private:
  struct Datagram {
    std::size_t flow;
    Clock::time_point sent, known;  // `known`: when the sender learns what became of it
    bool lost;
  };

  std::uint64_t arrived() const {
    std::uint64_t sum = 0;
    for (const Flow& f : flows_) sum += f.arrived;
    return sum;
  }
  void step() {
    for (; !under_way_.empty() && under_way_.front().known <= now_; under_way_.pop_front())
      learn(under_way_.front());
    for (std::size_t i = 0; i < flows_.size(); ++i) {
      Flow& f = flows_[i];
      if (f.tcp > 0) {
        while (static_cast<double>(f.in_flight) < f.tcp) send(i);
        continue;
      }
      f.window.update(
          f.path, !line.idle && (f.in_flight >= f.window.bytes() || f.window.paced_until() > now_),
          now_);
      f.path.least_ms = 0;
      if (line.idle) {
        if (now_.time_since_epoch() % milliseconds(100) < kTick) send(i);
        continue;
      }
      while (f.in_flight < f.window.bytes() && f.window.paced_until() <= now_) {
        f.window.count_sent(kDatagram * kDatagrams, now_);
        for (std::uint64_t n = 0; n < kDatagrams; ++n) send(i);
      }
    }
  }
  void send(std::size_t i) {
    ++flows_[i].path.sent;
    flows_[i].in_flight += kDatagram;
    const auto begin = std::max(now_, free_at_);
    const bool lost =
        begin - now_ > line.queue || std::uniform_real_distribution<>(0, 1)(random_) < line.loss;
    if (!lost)
      free_at_ = begin + std::chrono::nanoseconds(static_cast<long>(kDatagram * 8e3 / line.mbit));
    longest_ = std::max(longest_, begin - now_);
    const bool is_late = now_.time_since_epoch() % seconds(1) < milliseconds(500);
    const auto known =
        std::max(begin, free_at_) + line.rtt + (is_late ? line.late : milliseconds(0));
    under_way_.push_back(
        {i, now_, std::max(known, under_way_.empty() ? known : under_way_.back().known), lost});
  }
  void learn(const Datagram& d) {
    Flow& f = flows_[d.flow];
    f.in_flight -= kDatagram;
    if (d.lost) {
      ++f.path.lost;
      if (d.sent > f.shrunk) {
        f.shrunk = now_;
        f.tcp *= 0.7;
      }
      return;
    }
    f.arrived += kDatagram;
    f.path.acked_bytes += kDatagram;
    if (f.tcp > 0) f.tcp += kDatagram * kDatagram / f.tcp;
    const double ms = std::chrono::duration<double, std::milli>(now_ - d.sent).count();
    f.smoothed_ms += (ms - f.smoothed_ms) / (f.smoothed_ms == 0 ? 1 : 8);
    f.path.rtt_ms = static_cast<std::uint32_t>(f.smoothed_ms);
    const auto whole = std::max(1u, static_cast<std::uint32_t>(ms));
    f.path.least_ms = f.path.least_ms == 0 ? whole : std::min(f.path.least_ms, whole);
  }

  std::vector<Flow> flows_;
  std::deque<Datagram> under_way_;
  Clock::time_point now_{std::chrono::hours(1)}, free_at_ = now_;
  Clock::duration longest_{0};
  double sent_ = 0, lost_ = 0;
  std::mt19937 random_{1};
};

TEST(CongestionWindow, FillsAHighLatencyPathQuicklyDespitePacketLoss) {
  for (const double loss : {0.0, 0.001, 0.01, 0.03}) {
    Road road({.mbit = 1000, .loss = loss});
    EXPECT_GT(road.run(milliseconds(500)), 45) << loss;
    EXPECT_GT(road.run(seconds(10)), 98 - 100 * loss) << loss;
    EXPECT_LT(road.lost_percent(), 100 * loss + 0.2)
        << loss << ": it is the line that loses them, not a full queue";
  }
}

TEST(CongestionWindow, KeepsTheBottleneckQueueShort) {
  for (const int queue_ms : {20, 500}) {
    Road road({.mbit = 100, .queue = milliseconds(queue_ms)});
    road.run(seconds(1));
    road.longest_queue();
    road.lost_percent();
    EXPECT_GT(road.run(seconds(10)), 97) << queue_ms;
    EXPECT_LT(road.longest_queue(), milliseconds(20)) << queue_ms;
    EXPECT_EQ(road.lost_percent(), 0) << queue_ms;
  }
}

// What is taken for the path's own round trip must not come to be that with a queue of ours.
TEST(CongestionWindow, KeepsTheQueueShortDuringALongTransfer) {
  Road road({.mbit = 100, .queue = milliseconds(500)});
  road.run(std::chrono::minutes(5));
  road.longest_queue();
  EXPECT_GT(road.run(seconds(35)), 97);
  EXPECT_LT(road.longest_queue(), milliseconds(20));
}

TEST(CongestionWindow, AdaptsToChangesOfBandwidthAndLatency) {
  Road road({.mbit = 500, .loss = 0.001});
  road.run(seconds(2));
  road.line.mbit = 100;
  road.run(seconds(1));
  road.longest_queue();
  EXPECT_GT(road.run(seconds(2)), 97);
  EXPECT_LT(road.longest_queue(), milliseconds(20));
  road.line.mbit = 500;
  road.run(seconds(1));
  EXPECT_GT(road.run(seconds(2)), 97);
  road.line.rtt = milliseconds(80);  // a longer way: a queue at first sight
  road.run(seconds(12));
  EXPECT_GT(road.run(seconds(2)), 97);
}

TEST(CongestionWindow, RecoversQuicklyAfterAnOutage) {
  Road road({.mbit = 1000});
  road.run(seconds(2));
  road.line.loss = 1;
  road.run(seconds(1));
  road.line.loss = 0;
  EXPECT_GT(road.run(seconds(1)), 60);
  EXPECT_GT(road.run(seconds(2)), 98);
}

// After the sender stalls, acknowledgements arrive in a burst. That does not mean a faster line.
TEST(CongestionWindow, SenderPausesCostOnlyTheirDurationAndFillNoQueue) {
  Road road({.mbit = 1000, .loss = 0.001, .pause = milliseconds(10)});
  road.run(seconds(2));
  EXPECT_GT(road.run(seconds(10)), 88);
  EXPECT_LT(road.lost_percent(), 0.5);
}

// Nor are hosts that have no time to answer at once.
TEST(CongestionWindow, DelayedAcknowledgementsAreNotMistakenForAQueue) {
  Road road({.mbit = 1000, .late = milliseconds(8)});
  road.run(seconds(2));
  EXPECT_GT(road.run(seconds(10)), 95);
  EXPECT_LT(road.lost_percent(), 0.5);
}

TEST(CongestionWindow, AdaptsIfALowLatencyPathGetsMoreLatency) {
  for (const int ms : {3, 7, 10, 20, 40}) {
    Road road({.mbit = 1000, .rtt = milliseconds(1)});
    road.run(seconds(3));
    road.line.rtt = milliseconds(ms);
    road.run(seconds(3));
    EXPECT_GT(road.run(seconds(5)), 80) << ms;
  }
}

TEST(CongestionWindow, ALowLatencyPathStaysRecognizedDuringALongTransfer) {
  Road road({.mbit = 1000, .rtt = milliseconds(1)});
  road.run(seconds(3));
  for (int i = 0; i < 12; ++i) {
    EXPECT_GT(road.run(seconds(10)), 95);
    CongestionWindow& window = road.flow(0).window;
    window.count_small(road.now());
    EXPECT_LE(window.bulk_bytes(road.now()), 1u << 20) << i;
  }
}

TEST(CongestionWindow, RampsUpQuicklyAfterAnIdlePeriod) {
  Road road({.mbit = 1000, .late = milliseconds(20), .idle = true});
  road.run(seconds(30));
  road.line.idle = false;
  road.line.late = milliseconds(0);
  EXPECT_GT(road.run(milliseconds(500)), 45);
}

TEST(CongestionWindow, ConnectionsThatShareAPathAllGetBandwidth) {
  Road road({.mbit = 1000, .loss = 0.001}, 4);
  EXPECT_GT(road.run(seconds(20)), 95);
  EXPECT_LT(road.lost_percent(), 1);
  std::uint64_t all = 0;
  for (std::size_t i = 0; i < 4; ++i) all += road.flow(i).arrived;
  for (std::size_t i = 0; i < 4; ++i) EXPECT_GT(road.flow(i).arrived, all / 10) << i;
}

TEST(CongestionWindow, SharesAPathWithTcpWithoutStarvation) {
  Road road({.mbit = 100, .queue = milliseconds(50)}, 2);
  road.flow(1).tcp = 500'000;
  road.run(seconds(30));
  const std::uint64_t all = road.flow(0).arrived + road.flow(1).arrived;
  EXPECT_GT(road.flow(0).arrived, all / 5);
  EXPECT_GT(road.flow(1).arrived, all / 3);
}

TEST(CongestionWindow, FillsALowLatencyPathWithASmallWindow) {
  Road road({.mbit = 1000, .rtt = milliseconds(1), .queue = milliseconds(100)});
  road.run(seconds(1));
  EXPECT_GT(road.run(seconds(5)), 99);
  EXPECT_LE(road.flow(0).window.bytes(), limits::link_window_bytes / 4);
  Road slow({.mbit = 100, .rtt = milliseconds(2), .queue = milliseconds(10)});
  slow.run(seconds(1));
  EXPECT_GT(slow.run(seconds(5)), 95);
  EXPECT_LT(slow.lost_percent(), 10);
}

TEST(CongestionWindow, DoesNotPaceALowLatencyPathIfBusyHostsAnswerLate) {
  Road road({.mbit = 10'000,
             .rtt = milliseconds(1),
             .queue = milliseconds(100),
             .late = milliseconds(8)});
  road.run(seconds(2));
  Flow& flow = road.flow(0);
  flow.path.rtt_ms = 8;
  flow.window.update(flow.path, true, road.now());
  flow.window.count_sent(flow.window.bytes(), road.now());
  EXPECT_LE(flow.window.paced_until(), road.now());
}

TEST(CongestionWindow, PacesAHighLatencyPathFromTheFirstWindow) {
  CongestionWindow window;
  const auto now = Clock::now();
  window.update({.rtt_ms = 100}, true, now);
  window.count_sent(window.bytes(), now);
  EXPECT_GT(window.paced_until(), now + milliseconds(20));
}

TEST(CongestionWindow, LimitsBulkDataBesideSmallMessagesOnALowLatencyPath) {
  Road near({.mbit = 10'000, .rtt = milliseconds(1), .queue = milliseconds(100)});
  near.run(seconds(2));
  CongestionWindow& window = near.flow(0).window;
  ASSERT_GT(window.bytes(), 2'000'000u);
  EXPECT_EQ(window.bulk_bytes(near.now()), window.bytes());
  window.count_small(near.now());
  EXPECT_LE(window.bulk_bytes(near.now()), limits::link_window_bytes / 8);
  EXPECT_EQ(window.bulk_bytes(near.now() + seconds(2)), window.bytes())
      << "there are none any more";

  Road far({.mbit = 1000});  // less than what the path holds would leave it idle
  far.run(seconds(2));
  far.flow(0).window.count_small(far.now());
  EXPECT_EQ(far.flow(0).window.bulk_bytes(far.now()), far.flow(0).window.bytes());
}

}  // namespace
}  // namespace syncline::window_cases
