#pragma once
#include "node/replica/ledger/ledger.h"
#include "node/replica/peers/tombstone_collector.h"

namespace syncline::core {

// Returns the hash that a Digest carries.
Hash128 digest_of(const VersionVector& vector);

// Tells the peers what this node holds and whether it has caught up: Hello, Announce, Digest.
class Announcer {
 public:
  Announcer(Env& env, const Ledger& ledger, Peers& peers, const TombstoneCollector& collector)
      : role{.halted = true, .archive = env.options.archive, .ephemeral = env.options.ephemeral},
        env_(env),
        ledger_(ledger),
        peers_(peers),
        collector_(collector) {}

  // This node has caught up, by its own account. The peers' waits count on a node that says so.
  bool caught_up = false;
  bool behind = false;  // see Announce
  // `leaving` is set by Drain, `fully_synced` and `halted` by Health.
  NodeRole role;

  void on_link_up(Peer& peer);
  // Call when a peer has greeted or is gone.
  void on_peers_changed();
  // Call when this node holds more of the actor's log.
  void on_advance(const ActorId& actor);
  // Counts received Entries. Their writer waits for our announcement before it sends much more.
  void on_received(Peer& peer, std::size_t bytes);

  void greet(const Peer& peer);
  // Sends the entries of our vector that the peer has not been told. With `everything` the peer
  // then knows the whole vector for sure: neither pushes nor digests count as having told it.
  void announce(Peer& peer, bool everything = false);
  // Returns the entries that announce() would send.
  VersionVector untold(const Peer& peer, bool everything) const;

  void tick();
  std::uint64_t next_tick_ms() const { return due_ms_; }

 private:
  VersionVector send_pages(const Peer& peer, VectorPage::Of of, const VersionVector& vector);
  void schedule(Peer& peer, std::uint64_t at_ms);
  void announce_news(Peer& peer);
  void schedule_digest(Peer& peer);
  void send_digest(Peer& peer);

  Env& env_;
  const Ledger& ledger_;
  Peers& peers_;
  const TombstoneCollector& collector_;
  std::uint64_t due_ms_ = kNever;
  std::uint64_t advanced_ms_ = 0;  // when our vector last rose
};

}  // namespace syncline::core
