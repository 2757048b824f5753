#include "node/replica/contents/credit_window.h"

#include <algorithm>

#include "protocol/limits.h"

namespace syncline::core {

// With fewer pieces, even a slow line would fall idle between two requests.
constexpr std::uint64_t kMinCreditBytes = 3 * limits::range_bytes;
// However fast a nearby peer is, it needs only enough credit to keep the worker threads on both
// sides busy. Each millisecond of round-trip time adds what 2 Gbit/s carry in that time.
constexpr std::uint64_t kNearCreditBytes = 6 << 20, kCreditBytesPerMs = 256 << 10;
// A request takes one round trip, and each resending of a lost datagram another. The slack covers a
// busy processor or disk on either side.
constexpr std::uint64_t kCreditRoundTrips = 3, kCreditSlackMs = 300, kMaxCreditRttMs = 1'000;

CreditWindow::CreditWindow() : CreditWindow(kMinCreditBytes, kCreditSlackMs) {}

std::uint64_t CreditWindow::bytes(std::uint32_t rtt_ms) const {
  return std::clamp(measured_bytes_, min_bytes_,
                    std::min(kMaxCreditBytes, kNearCreditBytes + rtt_ms * kCreditBytesPerMs));
}

void CreditWindow::on_delivered(const Mark& requested, std::uint64_t bytes, std::uint64_t now_ms,
                                std::uint32_t rtt_ms) {
  delivered_bytes_ += bytes;
  const std::uint64_t allowed_ms =
      kCreditRoundTrips * std::min<std::uint64_t>(rtt_ms, kMaxCreditRttMs) + slack_ms_;
  const std::uint64_t elapsed_ms = now_ms - requested.at_ms;
  // A sample at most doubles the bytes that it has seen, because a traffic shaper lets the first
  // ones pass at full speed.
  const std::uint64_t sample_bytes = (delivered_bytes_ - requested.delivered_bytes) * allowed_ms /
                                     std::max(elapsed_ms, allowed_ms / 2);
  // Only a late answer shows the line's limit. A timely sample may be small for lack of work.
  if (elapsed_ms > allowed_ms || sample_bytes > measured_bytes_) measured_bytes_ = sample_bytes;
}

}  // namespace syncline::core
