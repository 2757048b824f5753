#include "node/link/dialer.h"

#include <fmt/format.h>
#include <sodium.h>

#include <algorithm>
#include <utility>

#include "protocol/limits.h"

namespace syncline {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kFirst{100}, kLongest{5000};
constexpr milliseconds kNextAddress{50};  // between the addresses of one round
constexpr milliseconds kLookUp{20};       // between questions to the resolver
constexpr std::chrono::seconds kCookieFor{120};

}  // namespace

void Dialer::set_addresses(std::vector<std::string> addresses, Resolver& resolver) {
  if (addresses == addresses_) return;
  forget_names(resolver);
  addresses_ = std::move(addresses);
  known_.clear();
  has_reachable_ = false;
  found_.clear();
  at_ = rounds_ = 0;
  next_ = {};
}

void Dialer::restart(Clock::time_point now, Clock::duration delay) {
  found_.clear();
  at_ = rounds_ = 0;
  next_ = now + delay;
  problem_.clear();
}

std::optional<Endpoint> Dialer::due(Clock::time_point now, Resolver& resolver,
                                    const DatagramSocket& socket) {
  if (addresses_.empty()) {
    next_ = Clock::time_point::max();
    return std::nullopt;
  }
  if (now < next_) return std::nullopt;
  const bool waits = found_.empty() && !look_up(resolver, socket);
  tried_ = tried_ || !waits;
  std::optional<Endpoint> out;
  if (!found_.empty()) {
    out = found_.front();
    found_.pop_front();
    problem_.clear();
  }
  if (found_.empty()) at_ = (at_ + 1) % addresses_.size();
  if (!found_.empty() || at_ != 0)
    next_ = waits ? now : now + kNextAddress;
  else if (std::exchange(tried_, false))
    back_off(now);
  else
    next_ = now + kLookUp;
  return out;
}

// Resolves the current address. Returns false while the first lookup of its name is running.
bool Dialer::look_up(Resolver& resolver, const DatagramSocket& socket) {
  const std::string& address = addresses_[at_];
  const auto answer = resolver.ask(address);
  if (answer && !*answer) {
    known_.erase(address);
    problem_ = answer->error().message;
    return true;
  }
  if (answer) known_[address] = **answer;
  const auto known = known_.find(address);
  if (known == known_.end()) return false;
  found_.assign(known->second.begin(), known->second.end());
  std::erase_if(
      found_, [&](const Endpoint& e) { return !socket.can_reach(e) || e.is_any() || e.port == 0; });
  has_reachable_ |= !found_.empty();  // a peer's IPv6 address is no problem beside its IPv4 one
  if (!has_reachable_) problem_ = fmt::format("'{}' cannot be reached from this server", address);
  return true;
}

// Doubles the delay. A jitter of 25 % either way keeps two nodes from dialing in step.
void Dialer::back_off(Clock::time_point now) {
  const milliseconds base =
      std::min(kLongest, milliseconds(kFirst.count() << std::min<std::size_t>(rounds_, 10)));
  ++rounds_;
  next_ = now + base * (75 + randombytes_uniform(51)) / 100;
}

void Dialer::keep_cookie(const Mac& cookie, Clock::time_point now) {
  cookie_ = cookie;
  cookie_until_ = now + kCookieFor;
  next_ = std::min(next_, now + kNextAddress);
}

void Dialer::forget_names(Resolver& resolver) const {
  for (const std::string& address : addresses_) resolver.forget(address);
}

std::optional<Mac> Dialer::cookie(Clock::time_point now) const {
  return now < cookie_until_ ? cookie_ : std::nullopt;
}

std::optional<std::uint32_t> Dialer::add_pending(std::uint32_t index) {
  pending_.push_back(index);
  // On a slow path the answer from the first address comes after the inits to all others.
  const std::size_t others = std::max<std::size_t>(addresses_.size(), 1) - 1;
  if (pending_.size() <= limits::pending_inits + others) return std::nullopt;
  const std::uint32_t oldest = pending_.front();
  pending_.pop_front();
  return oldest;
}

}  // namespace syncline
