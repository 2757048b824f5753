#pragma once
#include <cstdint>
#include <string>
#include <unordered_map>

#include "protocol/bytes.h"

namespace syncline {

// A rate limiter. take() succeeds `burst` times at once, and `per_second` times a second after
// that.
class TokenBucket {
 public:
  TokenBucket(std::uint32_t per_second, std::uint32_t burst)
      : per_second_(per_second), burst_(burst) {}
  bool take(std::uint64_t now_ms);
  bool full(std::uint64_t now_ms) const;

 private:
  std::uint64_t level(std::uint64_t now_ms) const;  // in thousandths
  std::uint64_t per_second_, burst_;
  std::uint64_t thousandths_ = 0, at_ms_ = 0;
  bool used_ = false;
};

// Limits the rate of handshakes. Above a low rate a caller needs a cookie, and each source gets its
// own limit. A flood then costs at most a sixth of a core, and limits::handshake_sources entries.
// Not thread-safe.
class HandshakeGate {
 public:
  enum class Verdict : std::uint8_t { answer, ask_cookie, drop };

  // Decides about an init that has passed mac1. `source` is an IPv4 address or an IPv6 /64 prefix.
  // `now_ms` is monotonic.
  Verdict admit(bool has_cookie, BytesView source, std::uint64_t now_ms);

 private:
  TokenBucket open_{64, 64}, cookies_{20'000, 2'000}, proven_{1000, 100};
  std::unordered_map<std::string, TokenBucket> sources_;
};

}  // namespace syncline
