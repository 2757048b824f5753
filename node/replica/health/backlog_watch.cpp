#include "node/replica/health/backlog_watch.h"

#include <fmt/format.h>

#include "protocol/rule.h"
#include "protocol/text/plural.h"

namespace syncline::core {

constexpr std::uint64_t kOldBacklogMs = 60'000, kTrendIntervalMs = 5'000, kBacklogSampleMs = 500;
// What a change weighs besides its content, which is unknown until its record has arrived.
constexpr std::uint64_t kBytesPerChange = 64 * 1024;

void BacklogTrend::add(std::uint64_t now_ms, std::uint64_t size) {
  if (size == 0) return minima_.clear();
  if (!minima_.empty() && now_ms < interval_end_ms_) {
    minima_.back() = std::min(minima_.back(), size);
    return;
  }
  interval_end_ms_ = now_ms + kTrendIntervalMs;
  minima_.push_back(size);
  if (minima_.size() > kOldBacklogMs / kTrendIntervalMs + 1) minima_.pop_front();
}

bool BacklogTrend::is_shrinking() const {
  return minima_.empty() || minima_.back() <= std::ranges::max(minima_) / 2;
}

// Paths that keep failing do not count, because each of them is a problem of its own.
std::uint64_t BacklogWatch::incoming_changes() const {
  std::uint64_t changes = health_.readiness().missing;
  for (const FolderLag& lag : health_.readiness().folders) changes += lag.changes;
  return changes;
}

std::uint64_t BacklogWatch::incoming_bytes() const {
  const std::uint64_t changes = incoming_changes();
  if (changes == 0) return 0;
  std::uint64_t pending = 0, fetched = 0;
  std::vector<TransferView> transfers;
  for (const auto& [id, tree] : trees_) {
    pending += tree.folder().counts().pending_bytes;
    tree.contents().fetcher.append_to(transfers);
  }
  for (const TransferView& transfer : transfers) fetched += transfer.done;
  return changes * kBytesPerChange + pending - std::min(pending, fetched);
}

std::uint64_t BacklogWatch::confirmed_seq(const Peer& peer) const {
  return std::min(peer.vector.get(env_.options.actor), ledger_.log.last_seq());
}

void BacklogWatch::tick() {
  const std::uint64_t now_ms = env_.now.mono_ms, last_seq = ledger_.log.last_seq();
  if (now_ms < due_ms_) return;
  due_ms_ = now_ms + kBacklogSampleMs;
  incoming_.add(now_ms, incoming_bytes());
  // Forget a peer that has been away for a minute, so that it gets time to catch up on its return.
  std::erase_if(outgoing_,
                [&](const auto& entry) { return now_ms >= entry.second.seen_ms + kOldBacklogMs; });
  for (const auto& [node, peer] : peers_) {
    if (!peer.greeted || !peer.ready) continue;
    Unconfirmed& unconfirmed = outgoing_[node];
    const std::uint64_t confirmed = confirmed_seq(peer);
    if (confirmed >= unconfirmed.seq) {
      unconfirmed.seq = last_seq;
      unconfirmed.since_ms = now_ms;
    }
    unconfirmed.seen_ms = now_ms;
    unconfirmed.trend.add(now_ms, last_seq - confirmed);
  }
}

void BacklogWatch::append_to(std::vector<ProblemView>& views) const {
  const auto report = [&](const std::string& what) {
    views.push_back({kClusterFolder, "",
                     what + " for over a minute, and this backlog is shrinking slowly or not at "
                            "all; check the network, the load and the setting `upload`",
                     env_.now.wall_ms, ProblemKind::backlog});
  };
  if (RULE(old_backlog_is_reported, health_.readiness().takes_readers() &&
                                        health_.lag_ms() >= kOldBacklogMs &&
                                        !incoming_.is_shrinking()))
    report(
        fmt::format("this server has been waiting for {}", counted(incoming_changes(), "change")));
  for (const auto& [node, unconfirmed] : outgoing_) {
    const Peer* peer = peers_.greeted(node);
    if (!peer || !peer->ready || confirmed_seq(*peer) >= unconfirmed.seq) continue;
    if (RULE(unconfirmed_backlog_is_reported,
             unconfirmed.seen_ms >= unconfirmed.since_ms + kOldBacklogMs &&
                 !unconfirmed.trend.is_shrinking()))
      report(fmt::format("{} has not confirmed {} of this server", peer->name,
                         counted(ledger_.log.last_seq() - confirmed_seq(*peer), "change")));
  }
}

}  // namespace syncline::core
