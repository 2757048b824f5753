#include "node/replica/peers/tombstone_collector.h"

namespace syncline::core {

constexpr std::string_view kSnapshotsKey = "snapshots";
constexpr std::uint64_t kHourMs = 3'600'000;
constexpr std::uint64_t kSnapshotHours = 5 * 24;
constexpr std::size_t kMaxSnapshots = kTombstoneHours / kSnapshotHours + 2;
constexpr std::uint64_t kSweepDelayMs = 60'000;  // the peers hear of the new horizon first
constexpr std::uint64_t kSweepPauseMs = 500;

TombstoneCollector::TombstoneCollector(Env& env, Ledger& ledger, const Peers& peers)
    : env_(env), ledger_(ledger), peers_(peers) {
  const Bytes saved = env.load(kSnapshotsKey);
  Reader in(saved);
  for (hours_ = in.varint(); in.ok() && in.left() > 0;)
    snapshots_.push_back({in.varint(), read_vector(in, limits::vector_entries)});
}

void TombstoneCollector::save() {
  Writer out;
  out.varint(hours_);
  for (const auto& [hour, vector] : snapshots_) out.varint(hour), write(out, vector);
  env_.save(kSnapshotsKey, out.data());
}

// True if every member holds `vector`, and no version that one of its tombstones beats is still on
// the way here.
bool TombstoneCollector::is_settled_everywhere(const VersionVector& vector) const {
  return peers_.all_members_linked() && !peers_.any([&](const Peer& peer) {
    return !peer.vector.covers(vector) || !env_.index.vector().covers(peer.vector);
  });
}

bool TombstoneCollector::tick() {
  if (!unswept_.empty() && env_.now.mono_ms >= next_slice_ms_) sweep_slice();
  ledger_.horizon.update();
  const std::uint64_t running_hours = (env_.now.mono_ms - env_.started_ms) / kHourMs;
  if (running_hours == counted_hours_) return false;
  hours_ += running_hours - std::exchange(counted_hours_, running_hours);
  if (snapshots_.empty() || hours_ >= snapshots_.back().hour + kSnapshotHours)
    snapshots_.push_back({hours_, env_.index.vector()});
  if (snapshots_.size() > kMaxSnapshots) snapshots_.pop_front();

  const Snapshot& oldest = snapshots_.front();
  const bool due = unswept_.empty() && hours_ >= oldest.hour + kTombstoneHours &&
                   is_settled_everywhere(oldest.vector);
  if (due) {
    ledger_.horizon.raise_own(oldest.vector);
    for (const auto& [actor, seq] : oldest.vector.entries()) unswept_.push_back({actor, seq});
    next_slice_ms_ = env_.now.mono_ms + kSweepDelayMs;
    snapshots_.pop_front();
  }
  save();
  return due;
}

// Every sweep starts at the beginning of the logs. So it also takes what an earlier sweep had to
// leave, or did not reach before a restart.
void TombstoneCollector::sweep_slice() {
  next_slice_ms_ = env_.now.mono_ms + kSweepPauseMs;
  const Dot end = unswept_.back();
  const auto slice = env_.index.log(end.actor, swept_seq_, kPageEntries, kBatchBytes);
  for (const LogEntry& logged : slice) {
    const Record* record = std::get_if<Record>(&logged.item);
    if (record && logged.seq <= end.seq) ledger_.collect(*record);
  }
  swept_seq_ = slice.empty() || slice.back().seq >= end.seq ? 0 : slice.back().seq;
  if (swept_seq_ == 0) unswept_.pop_back();
}

}  // namespace syncline::core
