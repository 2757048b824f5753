#include "node/link/failure_detector.h"

#include <algorithm>
#include <utility>

namespace syncline {

void FailureDetector::report_port_closed() {
  // The peer gets the whole timeout to refute the report.
  if (!std::exchange(port_closed_, true)) silence_ = {};
}

void FailureDetector::expect_answer(bool expected, Clock::time_point now) {
  if (expected || port_closed_)
    due_ = std::min(due_, now + kPingInterval);
  else
    *this = {};
}

FailureDetector::Verdict FailureDetector::check(Clock::time_point now, Clock::duration round_trip,
                                                bool urgent) {
  if (now < due_) return Verdict::wait;
  due_ = now + kPingInterval;
  silence_ += kPingInterval;
  if (port_closed_ && silence_ >= kPortClosedTimeout + 2 * round_trip) return Verdict::port_closed;
  if (urgent && silence_ >= kUrgentTimeout + 2 * round_trip) return Verdict::timed_out;
  return port_closed_ || silence_ > round_trip ? Verdict::ping : Verdict::wait;
}

}  // namespace syncline
