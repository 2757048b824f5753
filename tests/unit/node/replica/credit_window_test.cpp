#include "node/replica/contents/credit_window.h"

#include <gtest/gtest.h>

#include <deque>

#include "protocol/limits.h"

namespace syncline::core::credit_window_cases {
namespace {

// A receiver that always has more to request, and a line that answers in order.
class CreditWindowTest : public ::testing::Test {
 protected:
  // Downloads for ten seconds. Returns the share of that time in which the line was busy.
  double download(double mbit, std::uint32_t rtt_ms) {
    const double piece_ms = limits::range_bytes * 8 / (mbit * 1000), began_ms = now_ms_;
    double busy_ms = 0;
    while (now_ms_ < began_ms + 10'000) {
      while ((open_.size() + 1) * limits::range_bytes <= window_.bytes(rtt_ms)) {
        line_free_ms_ = std::max(line_free_ms_, now_ms_ + rtt_ms) + piece_ms;
        open_.emplace_back(window_.mark(now()), line_free_ms_);
      }
      now_ms_ = open_.front().second;
      window_.on_delivered(open_.front().first, limits::range_bytes, now(), rtt_ms);
      open_.pop_front();
      busy_ms += piece_ms;
    }
    return busy_ms / (now_ms_ - began_ms);
  }
  double seconds_of_credit(double mbit, std::uint32_t rtt_ms) const {
    return static_cast<double>(window_.bytes(rtt_ms)) * 8 / (mbit * 1e6);
  }
  std::uint64_t now() const { return static_cast<std::uint64_t>(now_ms_); }

  CreditWindow window_;
  std::deque<std::pair<CreditWindow::Mark, double>> open_;  // with the time of the answer
  double now_ms_ = 0, line_free_ms_ = 0;
};

TEST_F(CreditWindowTest, ASlowLineStaysBusyWithAShortQueue) {
  EXPECT_GT(download(30, 20), 0.99);
  EXPECT_LT(seconds_of_credit(30, 20), 0.5);
}

TEST_F(CreditWindowTest, AFastLongLineGetsTheLargestCredit) {
  EXPECT_GT(download(1000, 40), 0.97);
  EXPECT_EQ(window_.bytes(40), kMaxCreditBytes);
}

TEST_F(CreditWindowTest, TheCreditFollowsALineThatSlowsDownAndRecovers) {
  download(1000, 20);
  download(30, 20);
  EXPECT_LT(seconds_of_credit(30, 20), 0.5);
  EXPECT_GT(download(1000, 20), 0.97);
}

TEST_F(CreditWindowTest, ASmallFileOnAnIdleLineDoesNotShrinkTheCredit) {
  download(1000, 40);
  window_.on_delivered(window_.mark(now()), 1'000, now() + 40, 40);
  EXPECT_EQ(window_.bytes(40), kMaxCreditBytes);
}

}  // namespace
}  // namespace syncline::core::credit_window_cases
