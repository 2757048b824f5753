#pragma once
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/link/datagram_address.h"

namespace syncline {

// Host names to addresses without blocking the thread that asks. A number is answered at once; a
// name by a thread of its own, which outlives the resolver if the system's resolver hangs. One
// thread asks.
class Resolver {
 public:
  using LookUp = std::function<Result<std::vector<Endpoint>>(const HostPort&)>;
  explicit Resolver(LookUp look_up = resolve) : look_up_(std::move(look_up)) {}

  // nullopt: not known yet, ask again later. At most limits::resolver_queries names are looked up
  // at once.
  std::optional<Result<std::vector<Endpoint>>> ask(const std::string& address);
  // Nobody will ask for it any more; what was found out by then would be old when somebody does.
  void forget(const std::string& address) { queries_.erase(address); }

 private:
  struct Query;
  void start(const std::shared_ptr<Query>& query, const HostPort& host);
  const LookUp look_up_;
  std::map<std::string, std::shared_ptr<Query>> queries_;
  const std::shared_ptr<std::atomic<std::size_t>> threads_ =
      std::make_shared<std::atomic<std::size_t>>(0);  // forgotten ones, too
};

}  // namespace syncline
