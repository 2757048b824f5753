#pragma once
#include <cstdint>

namespace syncline::core {

// The upper limit of a peer's credit. It covers three round trips of 40 ms at 1 Gbit/s.
inline constexpr std::uint64_t kMaxCreditBytes = 16 << 20;

// Decides how many bytes may be requested from one peer at a time (its *credit*). The peer answers
// in order, so a new upload waits for all of them. The credit is therefore what the connection
// delivers in a fixed time: a number of bytes that keeps a gigabit line busy would take seconds on
// a slow one. The rate is sampled as in "Delivery Rate Estimation" (Cheng et al., IETF draft).
// Not thread-safe.
class CreditWindow {
 public:
  // The moment of a request. Times are monotonic.
  struct Mark {
    std::uint64_t delivered_bytes = 0, at_ms = 0;
  };

  // For the requests to one peer.
  CreditWindow();
  // The credit is what arrives in three round trips and `slack_ms`, but at least `min_bytes`.
  CreditWindow(std::uint64_t min_bytes, std::uint64_t slack_ms)
      : min_bytes_(min_bytes), slack_ms_(slack_ms) {}

  // Returns the credit for a connection with this round-trip time.
  std::uint64_t bytes(std::uint32_t rtt_ms) const;
  Mark mark(std::uint64_t now_ms) const { return {delivered_bytes_, now_ms}; }
  // Call when the request that was made at `requested` has been answered with `bytes`.
  void on_delivered(const Mark& requested, std::uint64_t bytes, std::uint64_t now_ms,
                    std::uint32_t rtt_ms);

 private:
  std::uint64_t min_bytes_, slack_ms_;
  std::uint64_t delivered_bytes_ = 0;
  std::uint64_t measured_bytes_ = 0;  // the credit before its limits
};

}  // namespace syncline::core
