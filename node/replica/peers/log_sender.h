#pragma once
#include "node/replica/peers/announcer.h"
#include "node/replica/peers/clock_guard.h"
#include "node/replica/peers/pace_setter.h"

namespace syncline::core {

// Sends log entries to the peers. It *pushes* this node's own entries as they are written, without
// being asked, and answers requests (Need) for the log of any actor (one run of a node).
class LogSender {
 public:
  LogSender(Env& env, Ledger& ledger, Peers& peers, const ClockGuard& clock, Announcer& announcer)
      : env_(env), ledger_(ledger), peers_(peers), clock_(clock), announcer_(announcer) {}

  // Sends the entries that were written since the last call. Small contents are included, so that
  // an upload needs no further round trip.
  void push();
  void answer(Peer& peer, const Need::Item& need);
  // Call when the peer's vector has risen.
  void on_acknowledged(Peer& peer);
  // Returns how many of this node's entries the slowest peer that gets pushes has yet to
  // acknowledge.
  std::uint64_t unconfirmed_versions() const;
  const PushWindow& window() const { return window_; }
  // Removes the pushes that need no further acknowledgement from the *window*, which counts the
  // unacknowledged bytes. Call this after each event that the replica has handled.
  void slide_window();

 private:
  std::size_t least_flight_bytes() const;
  void broadcast(Entries entries);
  void send_ahead(Peer& peer, const Entries::Item& item);
  void send_out_of_order(Peer& peer, const Entries::Item& item);
  void send_rules_ahead(Peer& peer, const std::vector<Record>& rules, const ActorId& actor,
                        std::uint64_t after, std::uint64_t upto);
  void send_latest_ahead(Peer& peer);
  bool is_being_pushed(Peer& peer, const Need::Item& need);
  void add_needs(Peer& peer, Entries& reply);

  Env& env_;
  Ledger& ledger_;
  Peers& peers_;
  const ClockGuard& clock_;
  Announcer& announcer_;
  PushWindow window_{env_.options.gossip.push_window_bytes};
  PaceSetter pace_setter_{env_, peers_};
};

}  // namespace syncline::core
