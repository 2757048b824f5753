#pragma once
// The values of a barrier: the question that a web server asks its node before it calls the
// application. See "Barriers" in PROTOCOL.md.
#include <cstdint>
#include <string>

namespace syncline {

// Describes the HTTP request that the web server holds back.
struct Visit {
  enum class Kind : std::uint8_t {
    read,    // GET, HEAD or OPTIONS
    write,   // another method, with a small form or no body
    upload,  // another method, with a body of 64 KiB or more, or of unknown length
  };
  std::uint64_t client = 0;  // a hash that every server computes alike for one visitor
  Kind kind = Kind::read;
  bool may_wait_long = false;  // the web server asks again, after Outcome::ask_again
};

// What a client has lately done on a server, and so what its requests on other servers wait for.
enum class ClientRole : std::uint8_t {
  reader,    // small files, directories and deletions, for a moment
  writer,    // large files too, for a moment
  uploader,  // everything, for long
};

// What a server knows of one client's recent requests to it.
struct LastSeen {
  enum class Kind : std::uint8_t {
    unknown,  // its node has crashed or had to forget clients
    not_seen,
    seen,
  };
  Kind kind = Kind::unknown;
  ClientRole role = ClientRole::reader;  // the position covers what this role waits for
  std::uint64_t age_ms = 0;              // with `seen`: of the latest request
  bool operator==(const LastSeen&) const = default;
};

// How much of a server's disk its position vouches for.
enum class Coverage : std::uint8_t {
  complete,
  partial,  // some changes take too long to become versions
  none,     // a folder is stopped or paused, or the node does not have it
};

struct BarrierResult {
  enum class Outcome : std::uint8_t {
    current,    // the disk shows what the request must see
    stale,      // the barrier has given up, and the request goes on
    refused,    // the barrier has given up, and the visitor gets 503
    ask_again,  // not yet; this client may wait longer than the first question allows
  };
  Outcome outcome = Outcome::current;
  std::string reason{};  // one line; empty for `current`
  std::string delay{};   // what it waited for after limits::barrier_slow; else empty
};

}  // namespace syncline
