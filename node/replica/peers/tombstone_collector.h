#pragma once
#include <deque>

#include "node/replica/ledger/ledger.h"
#include "node/replica/peers/peers.h"

namespace syncline::core {

// Erases old tombstones that every member holds. See PROTOCOL.md, "Collecting tombstones".
//
// A record's own time says nothing of its age here: an offline deletion is dated just after the
// file's creation, and clocks jump. So the collector takes a snapshot of the version vector every
// few days, and collects what an old enough snapshot covers. A Hello passes the oldest snapshot
// on, so its age adds up over nodes that live only for hours.
class TombstoneCollector {
 public:
  TombstoneCollector(Env& env, Ledger& ledger, const Peers& peers);

  // Returns true if the GC watermark has risen, which the peers must be told.
  bool tick();

  // Return what the GC watermark gains next, and after how much running time.
  const VersionVector& next_snapshot() const;
  std::uint64_t next_due_ms() const;
  // Takes over these two from a peer, if that snapshot is older than our own.
  void adopt(const VersionVector& snapshot, std::uint64_t due_ms);

 private:
  struct Snapshot {
    std::uint64_t due_ms = 0;  // as running_ms()
    VersionVector vector;      // only what was beyond the GC watermark
  };
  std::uint64_t running_ms() const { return earlier_runs_ms_ + env_.now.mono_ms - env_.started_ms; }
  bool is_settled_everywhere(const VersionVector& vector) const;
  void take_snapshot();
  bool raise_gc_watermark();
  void drop_covered();
  void sweep_slice();
  void save();

  Env& env_;
  Ledger& ledger_;
  const Peers& peers_;
  std::uint64_t earlier_runs_ms_ = 0;
  std::uint64_t round_ms_ = 0;      // of the last round, as running_ms()
  std::deque<Snapshot> snapshots_;  // the oldest first
  bool snapshots_changed_ = false;  // since they were saved
  std::uint64_t swept_rises_ = 0;   // GcWatermark::rises() when the last sweep began
  std::vector<Dot> unswept_;        // the logs to sweep, each up to this position
  std::uint64_t swept_seq_ = 0;     // in the last of these logs
  std::uint64_t next_slice_ms_ = 0;
};

}  // namespace syncline::core
