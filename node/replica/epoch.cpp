// Recovery from a clock that was far ahead. See Hlc for epochs.
#include "node/replica/impl.h"

namespace syncline {

// Begins a new epoch if the HLC is far ahead of every known wall clock. A majority must confirm our
// wall clock: to a node whose clock is years behind, every correct record looks wrong.
void Replica::Impl::leave_future() {
  const Hlc last = clock.last();
  if (last.ms() <= now.wall_ms + limits::clock_ahead_ms || last.epoch() == Hlc::kMaxEpoch) return;
  constexpr auto tolerance = static_cast<std::int64_t>(limits::clock_ahead_ms);
  std::size_t agreeing = 1;
  VersionVector published;
  for (const auto& [node, peer] : links) {
    if (!peer.greeted) continue;
    if (peer.clock_ms > clock_ms(now) + tolerance) return;
    agreeing += peer.clock_ms >= clock_ms(now) - tolerance;
    published.merge(peer.vector);
  }
  if (agreeing < 2 || agreeing * 2 <= member_ids().size()) return;
  log(true, "a wrong clock had dated changes in the future; new changes get the right time again");
  clock.observe(Hlc::at_ms(now.wall_ms, static_cast<std::uint8_t>(last.epoch() + 1)));
  for (const auto& e : index.vector().entries()) {
    if (node_of(e.actor) == options.self) restamping[e.actor] = published.get(e.actor);
  }
}

// Replaces the next slice of our unpublished versions from the future by versions of the present.
void Replica::Impl::restamp() {
  auto& [actor, after] = *restamping.begin();
  const auto slice = index.log(actor, after, limits::entries_per_message, tuning::entries_bytes);
  if (slice.empty()) return void(restamping.erase(restamping.begin()));
  after = slice.back().seq;
  for (const LogEntry& e : slice) {
    const Record* old = std::get_if<Record>(&e.item);
    if (!old || old->folder == kClusterFolder || old->hlc.epoch() == clock.last().epoch() ||
        old->hlc.ms() <= now.wall_ms + limits::clock_ahead_ms)
      continue;
    PathEntry entry = *index.get(old->folder, old->path);
    if (entry.held != Held::no || entry.live->dot != old->dot) continue;
    Record record = *old;
    record.context.raise(old->dot);
    record.hlc = next_time(old->hlc);
    stamp(record);
    std::optional<OnDisk> disk = entry.disk;
    if (disk && disk->dot == old->dot) disk = {disk->state, record.dot, record.context, record.hlc};
    accept_own(std::move(record), std::move(entry), std::move(disk), std::nullopt);
  }
}

// Returns the HLC for a write at `wall_ms` in the past. A write from before the current epoch must
// not win by its epoch.
Hlc Replica::Impl::past_time(std::uint64_t wall_ms) const {
  return Hlc::at_ms(wall_ms, wall_ms >= epoch_start.ms() ? epoch_start.epoch() : 0);
}

}  // namespace syncline
