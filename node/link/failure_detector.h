#pragma once
#include "node/loop/clock.h"

namespace syncline {

// Decides when a silent peer counts as dead (LINKS.md, "Failure detection"). One per link; no IO.
//
// Silence is counted in ping intervals, not read from the clock. A stall of this process therefore
// adds one interval at most, however long the stall was.
class FailureDetector {
 public:
  static constexpr std::chrono::milliseconds kPingInterval{50};
  // The silence that is tolerated, on top of two round trips.
  static constexpr std::chrono::milliseconds kUrgentTimeout{700}, kPortClosedTimeout{100};

  enum class Verdict { wait, ping, port_closed, timed_out };

  // Records an authentic datagram from the peer. It refutes a report of a closed port.
  void heard() { *this = {}; }
  // Records an ICMP "port unreachable". ICMP can be forged, so this only shortens the timeout.
  void report_port_closed();
  // Starts, continues or stops counting silence. After report_port_closed() it always counts.
  void expect_answer(bool expected, Clock::time_point now);
  // Call after reading every waiting datagram. Returns `timed_out` only if `urgent`.
  Verdict check(Clock::time_point now, Clock::duration round_trip, bool urgent);
  // Returns when check() is next due, or time_point::max().
  Clock::time_point due() const { return due_; }

 private:
  Clock::time_point due_ = Clock::time_point::max();
  Clock::duration silence_{0};
  bool port_closed_ = false;
};

}  // namespace syncline
