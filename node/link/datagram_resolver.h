#pragma once
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/link/datagram_address.h"

namespace syncline {

// Resolves host names without blocking. Each query has its own thread, which outlives the resolver
// if DNS hangs. IP addresses are answered at once. Not thread-safe.
class Resolver {
 public:
  using LookUp = std::function<Result<std::vector<Endpoint>>(const HostPort&)>;
  explicit Resolver(LookUp look_up = resolve) : look_up_(std::move(look_up)) {}

  // Returns nullopt until the answer is ready. At most limits::resolver_queries run at once.
  std::optional<Result<std::vector<Endpoint>>> ask(const std::string& address);
  // Drops the query, so that a later ask() gets no stale answer.
  void forget(const std::string& address) { queries_.erase(address); }

 private:
  struct Query;
  void start(const std::shared_ptr<Query>& query, const HostPort& host);
  const LookUp look_up_;
  std::map<std::string, std::shared_ptr<Query>> queries_;
  // The number of running threads, including those of dropped queries.
  const std::shared_ptr<std::atomic<std::size_t>> threads_ =
      std::make_shared<std::atomic<std::size_t>>(0);
};

}  // namespace syncline
