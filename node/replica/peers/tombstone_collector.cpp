// A *snapshot* is a copy of the version vector. Once it is old enough, it is merged into the *GC
// watermark*, and a *sweep* through the logs then erases the tombstones and the resolved conflicts
// below that watermark.
#include "node/replica/peers/tombstone_collector.h"

namespace syncline::core {

constexpr std::string_view kSnapshotsKey = "snapshots", kRunningKey = "running";
constexpr std::uint64_t kRoundMs = 600'000;
constexpr std::uint64_t kSnapshotDayMs = 24 * 3'600'000, kSnapshotMs = 5 * kSnapshotDayMs;
constexpr std::size_t kMaxSnapshots = kTombstoneMs / kSnapshotMs + 2;
// A sweep starts after this delay, so that the peers learn the new GC watermark before tombstones
// disappear.
constexpr std::uint64_t kSweepDelayMs = 60'000;
constexpr std::uint64_t kSweepPauseMs = 500;

TombstoneCollector::TombstoneCollector(Env& env, Ledger& ledger, const Peers& peers)
    : env_(env), ledger_(ledger), peers_(peers) {
  const Bytes running = env.load(kRunningKey), saved = env.load(kSnapshotsKey);
  round_ms_ = earlier_runs_ms_ = Reader(running).varint();
  for (Reader in(saved); in.ok() && in.left() > 0;)
    snapshots_.push_back({in.varint(), read_vector(in, limits::vector_entries)});
}

void TombstoneCollector::save() {
  Writer running, out;
  running.varint(running_ms());
  env_.save(kRunningKey, running.data());
  if (!std::exchange(snapshots_changed_, false)) return;
  for (const auto& [due_ms, vector] : snapshots_) out.varint(due_ms), write(out, vector);
  env_.save(kSnapshotsKey, out.data());
}

const VersionVector& TombstoneCollector::next_snapshot() const {
  static const VersionVector none;
  return snapshots_.empty() ? none : snapshots_.front().vector;
}

std::uint64_t TombstoneCollector::next_due_ms() const {
  return snapshots_.empty() ? 0 : std::max(snapshots_.front().due_ms, running_ms()) - running_ms();
}

// The peer's snapshot must be at least a day older than ours. Otherwise it is probably our own
// snapshot coming back, and would gain little in any case.
void TombstoneCollector::adopt(const VersionVector& snapshot, std::uint64_t due_ms) {
  drop_covered();
  due_ms = std::min(due_ms, kTombstoneMs);
  if (ledger_.gc_watermark.covers(snapshot) || snapshot.size() > limits::actors ||
      (!snapshots_.empty() && due_ms + kSnapshotDayMs > next_due_ms()))
    return;
  snapshots_.push_front({running_ms() + due_ms, snapshot});
  if (snapshots_.size() > kMaxSnapshots) snapshots_.pop_back();
  snapshots_changed_ = true;
}

void TombstoneCollector::drop_covered() {
  for (; !snapshots_.empty() && ledger_.gc_watermark.covers(next_snapshot());
       snapshots_.pop_front())
    snapshots_changed_ = true;
}

// True if every member has the logs up to `vector`, and this node has all that the members have.
// The latter ensures that no deleted version can still arrive after its tombstone has been erased.
bool TombstoneCollector::is_settled_everywhere(const VersionVector& vector) const {
  return peers_.all_members_linked() && !peers_.any([&](const Peer& peer) {
    return !peer.vector.covers(vector) || !env_.index.vector().covers(peer.vector);
  });
}

void TombstoneCollector::take_snapshot() {
  const std::uint64_t due_ms = running_ms() + kTombstoneMs;
  if (!snapshots_.empty() && due_ms < snapshots_.back().due_ms + kSnapshotMs) return;
  VersionVector news = env_.index.vector().beyond(ledger_.gc_watermark.held());
  if (news.empty()) return;
  snapshots_.push_back({due_ms, std::move(news)});
  if (snapshots_.size() > kMaxSnapshots) snapshots_.pop_front();
  snapshots_changed_ = true;
}

// Merges the oldest snapshot into the GC watermark if it is due. Only the part that this node has
// counts, because a peer's snapshot may name log entries that have been lost, or never existed.
bool TombstoneCollector::raise_gc_watermark() {
  if (snapshots_.empty() || next_due_ms() > 0) return false;
  const VersionVector held = next_snapshot().within(env_.index.vector());
  if (!is_settled_everywhere(held)) return false;
  ledger_.gc_watermark.raise(held);
  snapshots_.pop_front();
  snapshots_changed_ = true;
  return true;
}

bool TombstoneCollector::tick() {
  if (!unswept_.empty() && env_.now.mono_ms >= next_slice_ms_) sweep_slice();
  GcWatermark& gc_watermark = ledger_.gc_watermark;
  gc_watermark.update();
  if (running_ms() < round_ms_ + kRoundMs) return false;
  round_ms_ = running_ms();
  drop_covered();
  const bool raised = raise_gc_watermark();
  take_snapshot();
  save();
  // Also sweep if the GC watermark has come from a peer. Otherwise new nodes would copy the
  // tombstones from this node that the others have already erased.
  if (unswept_.empty() && swept_rises_ != gc_watermark.rises() &&
      is_settled_everywhere(gc_watermark.held())) {
    swept_rises_ = gc_watermark.rises();
    gc_watermark.confirm();
    for (const auto& [actor, seq] : gc_watermark.held().entries()) unswept_.push_back({actor, seq});
    next_slice_ms_ = env_.now.mono_ms + kSweepDelayMs;
  }
  return raised;
}

// Every sweep starts at the beginning of the logs. So it also erases what an earlier sweep had to
// leave, or did not reach before a restart.
void TombstoneCollector::sweep_slice() {
  next_slice_ms_ = env_.now.mono_ms + kSweepPauseMs;
  for (std::size_t read = 0; read < kPageEntries && !unswept_.empty();) {
    const Dot end = unswept_.back();
    const auto slice = env_.index.log(end.actor, swept_seq_, kPageEntries - read, kBatchBytes);
    for (const LogEntry& logged : slice) {
      if (logged.seq <= end.seq)
        std::visit([this](const auto& item) { ledger_.collect(item); }, logged.item);
    }
    read += std::max<std::size_t>(slice.size(), 1);
    swept_seq_ = slice.empty() || slice.back().seq >= end.seq ? 0 : slice.back().seq;
    if (swept_seq_ == 0) unswept_.pop_back();
  }
}

}  // namespace syncline::core
