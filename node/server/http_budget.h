#pragma once
#include <list>
#include <string>
#include <unordered_map>

#include "node/server/http_connection.h"

namespace syncline {

// The most connections of one listener. Trusted are local callers, and those that have sent the
// token. All others are strangers.
struct HttpLimits {
  std::size_t trusted = 8192;
  std::size_t strangers = 1024;
  std::size_t per_stranger = 256;  // for one IPv4 address, or one IPv6 /64

  // Returns the defaults, reduced in proportion until they need at most `files` descriptors.
  static HttpLimits within(std::size_t files);
};

// Keeps a listener's connections within its limits. A new connection displaces an old one, because
// refusing it would let idle connections lock everybody out. Strangers displace only strangers,
// and the one with the most connections loses first.
class HttpBudget {
 public:
  explicit HttpBudget(HttpLimits limits) : limits_(limits) {}

  // Both may close any connection, also the given one. trust() also marks it as recently used.
  void add_stranger(HttpConnection& connection);
  void trust(HttpConnection& connection);

  bool is_trusted(HttpConnection& connection) const;
  // Must be called when a connection closes. Ignores an unknown one.
  void remove(HttpConnection& connection);
  void close_all();

 private:
  using Queue = std::list<HttpConnection*>;  // the oldest first
  struct Seat {
    std::string network;  // empty: trusted
    Queue::iterator place;
  };

  const HttpLimits limits_;
  Queue trusted_;
  std::unordered_map<std::string, Queue> strangers_;  // by network
  std::unordered_map<HttpConnection*, Seat> seats_;
};

}  // namespace syncline
