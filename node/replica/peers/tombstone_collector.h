#pragma once
#include <deque>

#include "node/replica/ledger/ledger.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Erases old tombstones that every member holds. See PROTOCOL.md, "Collecting tombstones".
//
// A record's own time says nothing of its age here: an offline deletion is dated just after the
// file's creation, and clocks jump. So the collector takes a snapshot of the version vector every
// few days, and collects what an old enough snapshot covers.
class TombstoneCollector {
 public:
  TombstoneCollector(Env& env, Ledger& ledger, const Peers& peers);

  // Returns true if the Horizon has risen, which the peers must be told.
  bool tick();

 private:
  struct Snapshot {
    std::uint64_t hour = 0;
    VersionVector vector;
  };
  bool is_settled_everywhere(const VersionVector& vector) const;
  void sweep_slice();
  void save();

  Env& env_;
  Ledger& ledger_;
  const Peers& peers_;
  std::uint64_t hours_ = 0;          // of all runs together
  std::uint64_t counted_hours_ = 0;  // of this run
  std::deque<Snapshot> snapshots_;   // the oldest first
  std::vector<Dot> unswept_;         // the logs to sweep, each up to this position
  std::uint64_t swept_seq_ = 0;      // in the last of these logs
  std::uint64_t next_slice_ms_ = 0;
};

}  // namespace syncline::core
