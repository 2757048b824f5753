#pragma once
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/link/datagram_resolver.h"
#include "node/link/datagram_socket.h"
#include "node/link/transport.h"
#include "protocol/crypto/handshake_cookie.h"

namespace syncline {

// Schedules the dials to one peer: each address in turn, with exponential back-off between rounds.
class Dialer {
 public:
  explicit Dialer(std::vector<std::string> addresses) : addresses_(std::move(addresses)) {}

  void set_addresses(std::vector<std::string> addresses, Resolver& resolver);
  const std::vector<std::string>& addresses() const { return addresses_; }

  // Returns the address to dial now, or nullopt. Never waits for DNS: it uses the previous answer,
  // or skips the name.
  std::optional<Endpoint> due(Clock::time_point now, Resolver& resolver,
                              const DatagramSocket& socket);
  // Returns when to call due() again; time_point::max() if there are no addresses.
  Clock::time_point next() const { return next_; }
  // Resets the back-off. The next dial is due after `delay`.
  void restart(Clock::time_point now, Clock::duration delay);
  // Drops the DNS queries in progress, whose answers would be stale by the next dial.
  void forget_names(Resolver& resolver) const;
  std::size_t rounds() const { return rounds_; }  // failed rounds over all addresses
  // Returns why an address cannot be resolved or reached, or an empty string.
  const std::string& problem() const { return problem_; }

  // Stores the peer's flood-protection cookie for two minutes.
  void keep_cookie(const Mac& cookie, Clock::time_point now);
  std::optional<Mac> cookie(Clock::time_point now) const;
  // Records an unanswered init. Beyond limits::pending_inits, plus one for each further address,
  // drops and returns the oldest.
  std::optional<std::uint32_t> add_pending(std::uint32_t index);
  const std::deque<std::uint32_t>& pending() const { return pending_; }
  void forget_pending() { pending_.clear(); }

 private:
  bool look_up(Resolver& resolver, const DatagramSocket& socket);
  void back_off(Clock::time_point now);

  std::vector<std::string> addresses_;
  std::map<std::string, std::vector<Endpoint>> known_;  // the latest DNS answers
  std::deque<Endpoint> found_;                          // still to dial in this round
  bool tried_ = false;                                  // this round did more than wait for DNS
  bool has_reachable_ = false;                          // an address suits the socket
  std::size_t at_ = 0, rounds_ = 0;
  Clock::time_point next_{};
  std::string problem_;
  std::optional<Mac> cookie_;
  Clock::time_point cookie_until_{};
  std::deque<std::uint32_t> pending_;
};

}  // namespace syncline
