#include "node/link/path_mtu.h"

#include <algorithm>

namespace syncline {
namespace {

constexpr std::size_t kEthernet = 1500, kTunnel = 1420;  // WireGuard's MTU; also fits VXLAN
constexpr std::size_t kIpv4Heads = 28, kIpv6Heads = 48;
constexpr unsigned kTries = 3;  // datagrams get lost
constexpr std::chrono::seconds kTryAgain{1};
constexpr std::chrono::seconds kRevalidateAgain{3};  // a probe may queue on a slow line
constexpr std::chrono::minutes kBeginAgain{10};      // routes change

}  // namespace

PathMtu::PathMtu(std::size_t first, const Endpoint& remote)
    : lengths_{kLongest, kEthernet - (remote.is_v4() ? kIpv4Heads : kIpv6Heads),
               kTunnel - kIpv6Heads},
      bytes_(first),
      first_(first) {}

std::optional<std::size_t> PathMtu::due(Clock::time_point now) {
  if (now < next_) return std::nullopt;
  if (state_ == State::revalidating && tries_ < kTries) {
    ++tries_;
    next_ = now + kRevalidateAgain;
    return bytes_;
  }
  if (state_ != State::searching) {
    state_ = State::broken;
    next_ = Clock::time_point::max();
    return std::nullopt;
  }
  if (tries_ == kTries) begin_next();
  if (at_ == lengths_.size() || lengths_[at_] <= bytes_) {
    at_ = tries_ = 0;
    next_ = bytes_ >= lengths_[0] ? Clock::time_point::max() : now + kBeginAgain;
    return std::nullopt;
  }
  ++tries_;
  next_ = now + kTryAgain;
  return lengths_[at_];
}

void PathMtu::begin_next() {
  ++at_;
  tries_ = 0;
}

void PathMtu::refused() {
  if (state_ == State::revalidating) {
    tries_ = kTries;
  } else {
    begin_next();
  }
  next_ = {};
}

void PathMtu::revalidate(Clock::time_point now) {
  if (bytes_ == first_ || state_ != State::searching) return;
  state_ = State::revalidating;
  tries_ = 0;
  next_ = now;
}

void PathMtu::confirm() {
  if (state_ != State::revalidating) return;
  state_ = State::searching;
  at_ = tries_ = 0;
}

bool PathMtu::answered(std::size_t bytes) {
  if (bytes == bytes_) confirm();
  if (bytes <= bytes_ || std::find(lengths_.begin(), lengths_.end(), bytes) == lengths_.end())
    return false;
  bytes_ = bytes;
  return true;
}

}  // namespace syncline
