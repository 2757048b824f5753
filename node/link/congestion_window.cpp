#include "node/link/congestion_window.h"

#include <algorithm>
#include <utility>

#include "protocol/limits.h"

namespace syncline {
namespace {

using std::chrono::milliseconds;

constexpr std::size_t kSmallest = 32 * 1024;
constexpr std::size_t kInitialWindow = 128 * 1024;
constexpr std::size_t kStep = 16 * 1024;
constexpr std::size_t kLargest = limits::link_window_bytes;
constexpr std::size_t kLargestNear = kLargest / 2;
constexpr std::size_t kLargestShared = kLargest / 8;
constexpr std::chrono::seconds kSharedFor{1};
constexpr std::uint32_t kNearMs = 5;
constexpr milliseconds kShortestRound{20};
constexpr std::chrono::seconds kLowestFor{30};  // routes change
constexpr unsigned kQueuedRounds = 24;
constexpr milliseconds kLongestDebt{50};
constexpr milliseconds kBurst{2};  // the burst allowed after a pause
constexpr std::uint32_t kLateMs = 5;
constexpr unsigned kSilentRounds = 3;

}  // namespace

bool CongestionWindow::is_far() const { return lowest_rtt_ms_ >= kNearMs; }

// Returns the longest RTT that does not indicate a queue. Allows a few milliseconds for busy hosts.
std::uint32_t CongestionWindow::unqueued_ms() const {
  return lowest_rtt_ms_ + kLateMs + lowest_rtt_ms_ / 8;
}

// Uses the shortest RTT of a round: scheduling delays inflate many samples, but seldom all.
bool CongestionWindow::is_queued(std::uint32_t least_ms) const {
  return lowest_rtt_ms_ > 0 && least_ms > unqueued_ms();
}

std::size_t CongestionWindow::bulk_bytes(Clock::time_point now) const {
  return !is_far() && now < shared_until_ ? std::min(window_, kLargestShared) : window_;
}

void CongestionWindow::count_small(Clock::time_point now) { shared_until_ = now + kSharedFor; }

void CongestionWindow::update(const EnetLink::Path& path, bool limited, Clock::time_point now) {
  if (round_begin_ == Clock::time_point{}) {
    round_begin_ = now;
    at_begin_ = path;
    last_acked_ = path.acked_bytes;
  }
  limited_ |= limited;
  rtt_ms_ = path.rtt_ms;
  if (path.least_ms > 0) {
    least_ms_ = least_ms_ == 0 ? path.least_ms : std::min(least_ms_, path.least_ms);
    detect_queue(path.least_ms, now);
  }
  if (slow_start_ && limited_) window_ += path.acked_bytes - last_acked_;
  last_acked_ = path.acked_bytes;
  if (now - round_begin_ >= std::max(kShortestRound, milliseconds(path.rtt_ms)))
    end_round(path, now);
  window_ = std::clamp(window_, kSmallest, is_far() ? kLargest : kLargestNear);
}

// Ends slow start when a queue forms. The queue shows one RTT late, when the window has doubled.
void CongestionWindow::detect_queue(std::uint32_t least_ms, Clock::time_point now) {
  if (!slow_start_ || !limited_ || !is_far() || !is_queued(least_ms)) {
    queued_since_.reset();
  } else if (now - queued_since_.value_or(now) >= milliseconds(lowest_rtt_ms_ / 4)) {
    slow_start_ = false;
    window_ /= 2;
  } else if (!queued_since_) {
    queued_since_ = now;
  }
}

void CongestionWindow::count_sent(std::size_t bytes, Clock::time_point now) {
  // Short paths need no pacing. The lowest RTT decides, because a busy host answers late.
  if ((lowest_rtt_ms_ > 0 ? lowest_rtt_ms_ : rtt_ms_) < kNearMs) return;
  // Paces at 1.2 windows per RTT (2 in slow start), so that the window remains the limit.
  const std::uint64_t percent = slow_start_ ? 200 : 120;
  const std::uint64_t ns = bytes * rtt_ms_ * 1'000'000 / window_ * 100 / percent;
  paced_until_ = std::max(paced_until_, now - kBurst) + std::chrono::nanoseconds(ns);
  // Caps the delay that built up while the window was smaller.
  paced_until_ = std::min(paced_until_, now + std::max(kLongestDebt, 2 * milliseconds(rtt_ms_)));
}

// Renews the lowest RTT now and then. Routes change, and a lasting queue may belong to another
// flow. Backing off from that queue would give the other flow all the bandwidth.
void CongestionWindow::measure_lowest(std::uint32_t least_ms, Clock::time_point now) {
  queued_rounds_ = is_queued(least_ms) ? queued_rounds_ + 1 : 0;
  const bool again = queued_rounds_ > kQueuedRounds || now - lowest_at_ > kLowestFor;
  if (lowest_rtt_ms_ != 0 && least_ms > lowest_rtt_ms_ && !again) return;
  // Drains our share of the queue, so that the next round measures the path without it.
  if (again && limited_ && !slow_start_) settle(bdp() * 3 / 4, is_far() ? 50 : 0);
  lowest_rtt_ms_ = std::max<std::uint32_t>(1, least_ms);
  lowest_at_ = now;
}

void CongestionWindow::end_round(const EnetLink::Path& path, Clock::time_point now) {
  if (least_ms_ > 0) measure_lowest(least_ms_, now);
  const auto us = std::chrono::duration_cast<std::chrono::microseconds>(now - round_begin_).count();
  const std::uint64_t rate =
      (path.acked_bytes - at_begin_.acked_bytes) * 1'000'000 / static_cast<std::uint64_t>(us);

  // A short round may hold only retransmissions, so loss is measured against a full window.
  const std::uint64_t sent =
      std::max<std::uint64_t>(path.sent - at_begin_.sent, window_ / path.datagram_bytes);
  const std::uint64_t lost = path.lost - at_begin_.lost;
  const bool overrun = lost * 3 > sent;  // the rate estimate then decays faster
  rate_ = std::max(rate, rate_ - rate_ / (overrun ? 4 : 32));
  const bool queued = limited_ && is_queued(least_ms_);
  const bool silent = lost > 0 && rate == 0;
  if (silent) ++silent_rounds_;
  if (silent_rounds_ >= kSilentRounds) {  // the line was cut
    slow_start_ = true;
    window_ = kInitialWindow;
    rate_ = 0;
  } else if (silent) {  // or this process has not run for a while
  } else if (overrun) {
    settle(bdp(), 50);
  } else if (lost * 20 > sent || (lost > 0 && queued)) {
    settle(bdp(), 70);
  } else if (queued) {
    settle(rate_ * unqueued_ms() / 1000, 90);
  } else if (limited_ && !slow_start_) {
    const bool near_full = is_far() && least_ms_ >= lowest_rtt_ms_ + 2 + lowest_rtt_ms_ / 16;
    window_ += near_full ? window_ / 64 : std::max(kStep, window_ / 16);
  }
  if (!silent) silent_rounds_ = 0;
  round_begin_ = now;
  at_begin_ = path;
  limited_ = false;
  least_ms_ = 0;
}

// Shrinks the window towards `bytes`, but keeps at least `keep_percent` of it.
void CongestionWindow::settle(std::uint64_t bytes, std::size_t keep_percent) {
  slow_start_ = false;
  window_ =
      std::min<std::size_t>(window_, std::max<std::size_t>(bytes, window_ * keep_percent / 100));
}

}  // namespace syncline
