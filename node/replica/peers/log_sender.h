#pragma once
#include "node/replica/peers/announcer.h"
#include "node/replica/peers/clock_guard.h"
#include "node/replica/peers/push_window.h"

namespace syncline::core {

// Sends log entries: pushes our own as they are written, and answers Need for any actor.
class LogSender {
 public:
  LogSender(Env& env, Ledger& ledger, Peers& peers, const ClockGuard& clock, Announcer& announcer)
      : env_(env), ledger_(ledger), peers_(peers), clock_(clock), announcer_(announcer) {}

  // Sends what this step has written, small contents included: an upload needs no round trip.
  void push();
  void answer(Peer& peer, const Need::Item& need);
  // Call when the peer's vector has risen.
  void on_acknowledged(Peer& peer);
  // See the methods of Replica with these names.
  std::uint64_t unconfirmed_versions() const;
  bool is_ahead(std::uint64_t now_ms) const;
  const PushWindow& window() const { return window_; }
  // Frees the part of the window that no peer holds up any more. Call at the end of each step.
  void slide_window();

 private:
  void broadcast(Entries entries);
  void send_ahead(Peer& peer, const Entries::Item& item);
  void send_latest_ahead(Peer& peer);
  bool is_being_pushed(Peer& peer, const Need::Item& need);
  void add_needs(Peer& peer, Entries& reply);

  Env& env_;
  Ledger& ledger_;
  Peers& peers_;
  const ClockGuard& clock_;
  Announcer& announcer_;
  PushWindow window_{env_.options.gossip.push_window_bytes};
};

}  // namespace syncline::core
