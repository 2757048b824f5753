#pragma once
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "node/loop/loop.h"
#include "protocol/address.h"

namespace syncline {

// Finds out whether a web server is alive at an address of this machine. It sends `OPTIONS *`,
// which reaches no application. Any reaction counts, also that of a server that expects TLS. Use
// and destroy it on the thread of `loop`, which must outlive it.
class PortProbe {
 public:
  explicit PortProbe(Loop& loop);
  ~PortProbe();  // drops the questions that are still open
  PortProbe(const PortProbe&) = delete;
  PortProbe& operator=(const PortProbe&) = delete;

  using Answer = std::function<void(bool is_alive)>;
  // Calls `answer` once, now or within two seconds. The host must be numeric. A result is reused
  // for half a second, so that a flood of questions causes no flood of connections.
  void ask(const Address& address, Answer answer);

 private:
  struct Connection;
  struct Target {
    Connection* connection = nullptr;  // while an attempt runs; libuv's close callback frees it
    Clock::time_point expires_at{};    // of the running attempt, or else of its result
    bool is_alive = false;
    std::vector<Answer> answers{};
  };

  void connect(const Address& address, Target& target);
  void finish(Target& target, bool is_alive);
  void expire();

  Loop& loop_;
  Loop::Alarm& expiry_ = loop_.alarm([this] { expire(); });
  std::map<std::string, Target> targets_;  // by HOST:PORT
};

}  // namespace syncline
