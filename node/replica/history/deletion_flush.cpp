#include "node/replica/history/deletion_flush.h"

#include "protocol/rule.h"

namespace syncline::core {

// A peer's run must time out first, so that it names this node instead of missing the deletions. A
// run of this node can go on sooner, because it reports the files whose contents it does not find.
constexpr std::uint64_t kDeletionProbeTimeoutMs = 90'000, kOwnRunWaitMs = 30'000;
// The reads of web requests queue behind the released ones.
constexpr std::size_t kMaxReleasedDeletions = 32;

void DeletionFlush::begin(const HistoryQuery& query) {
  if (RULE(history_awaits_mass_deletion, query.subtree && query.after.empty()))
    unread_.merge(folder_.table.mass_deletions_below(query.path));
}

bool DeletionFlush::is_unread(const std::string& path) const {
  for (const PendingRead* read : {folder_.table.waiting(path), folder_.table.read_at(path)}) {
    if (read && read->deletion == Deletion::mass && read->busy_reads == 0) return true;
  }
  return false;
}

void DeletionFlush::tick() {
  if (folder_.stopped()) unread_.clear();
  // Go backwards, so that files come before their directory.
  std::size_t released = 0;
  for (auto at = unread_.end(); at != unread_.begin() && released < kMaxReleasedDeletions;) {
    const std::string& path = *--at;
    if (is_unread(path)) {
      folder_.table.release_deletion(path);
      ++released;
      continue;
    }
    const auto& live = folder_.peek(path).live;
    if (live && live->dot.actor == folder_.env.options.actor && live->dot.seq > latest_.dot.seq)
      latest_ = {0, folder_.id, path, live->dot, origin_of(*live).hlc};
    at = unread_.erase(at);
  }
  if (unread_.empty() && latest_.dot.seq > 0) probe();
}

void DeletionFlush::probe() {
  probed_ms_ = folder_.now_ms();
  probes_.clear();
  for (const auto& [node, peer] : peers_) {
    if (peer.greeted)
      probes_[node] = requests_.ask(node, latest_, kDeletionProbeTimeoutMs, [](const auto&) {});
  }
  latest_ = {};
}

bool DeletionFlush::is_done_for(const NodeId& asker) const {
  const bool awaits_all =
      asker == folder_.env.options.self && folder_.now_ms() < probed_ms_ + kOwnRunWaitMs;
  return unread_.empty() && std::ranges::none_of(probes_, [&](const auto& each) {
           return each.second.is_open() && (awaits_all || each.first == asker);
         });
}

}  // namespace syncline::core
