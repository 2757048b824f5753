// New files go no faster than the others can take them: contents that find no room there are
// dropped, asked for, and read a second time.
#include <algorithm>

#include "node/replica/impl.h"

namespace syncline {

void Replica::Impl::count_pushed(Peer& peer, std::size_t bytes) {
  Ahead& a = peer.ahead;
  if (a.parts.empty()) a.since_ms = now.mono_ms;
  const bool goes_on = !a.parts.empty() && (a.parts.back().bytes < tuning::ahead_part_bytes ||
                                            a.parts.size() >= tuning::ahead_parts_max);
  if (!goes_on) a.parts.emplace_back();
  a.parts.back().upto = pushed_seq;
  a.parts.back().bytes += bytes;
  a.bytes += bytes;
}

void Replica::Impl::count_heard(Peer& peer) {
  Ahead& a = peer.ahead;
  const std::uint64_t heard = peer.vector.get(options.actor);
  for (; !a.parts.empty() && a.parts.front().upto <= heard; a.parts.pop_front()) {
    a.bytes -= a.parts.front().bytes;
    a.since_ms = now.mono_ms;
  }
}

// The writer goes on as it hears of its versions: while many come it is told sooner.
void Replica::Impl::count_answered(Peer& peer, std::size_t bytes) {
  peer.unanswered_bytes += bytes;
  if (peer.unanswered_bytes < tuning::announce_bytes || peer.announce_at == 0) return;
  peer.announce_at = std::min(peer.announce_at, now.mono_ms);
  peers_due_ms = std::min(peers_due_ms, peer.announce_at);
}

bool Replica::is_ahead(Now now) const {
  bool ahead = false;
  for (const auto& [node, peer] : impl_->links) {
    if (!peer.greeted || !peer.pushing) continue;
    const Ahead& a = peer.ahead;
    ahead = a.bytes > tuning::ahead_bytes_max && now.mono_ms < a.since_ms + tuning::ahead_ms_max;
    if (!ahead) return false;
  }
  return ahead;
}

// (What a reader waits for comes by the same lane.)
bool Replica::is_full() const {
  return impl_->applying_bytes > tuning::applying_bytes_max && impl_->finds.first_row.empty();
}

}  // namespace syncline
