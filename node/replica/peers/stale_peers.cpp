#include "node/replica/peers/stale_peers.h"

namespace syncline::core {

constexpr std::string_view kStalePeersKey = "stale";

StalePeers::StalePeers(Env& env, Ledger& ledger, const Peers& peers)
    : env_(env), ledger_(ledger), peers_(peers) {
  const Bytes saved = env.load(kStalePeersKey);
  for (Reader in(saved); in.left() >= NodeId::size;) audits_.try_emplace(in.id<NodeId>());
}

void StalePeers::save() {
  Writer out;
  for (const auto& [node, audit] : audits_) out.id(node);
  env_.save(kStalePeersKey, out.data());
}

void StalePeers::on_greeted(const Peer& peer) {
  if (peer.vector.covers(ledger_.gc_watermark.held()) && !audits_.contains(peer.node)) return;
  if (audits_.size() >= limits::members) {
    // The table can be this full only if it contains former members.
    std::erase_if(audits_, [&](const auto& audit) {
      return !std::ranges::binary_search(ledger_.members.ids(), audit.first);
    });
  }
  Audit& audit = audits_[peer.node] = {};
  const VersionVector old_logs = peer.vector.within(ledger_.gc_watermark.held());
  for (const auto& [actor, seq] : old_logs.entries()) audit.unread.push_back({actor, seq});
  if (audit.unread.empty()) audits_.erase(peer.node);  // a new member has no old logs to check
  save();
}

void StalePeers::on_entries(const Peer& peer, const Entries& entries) {
  const auto found = audits_.find(peer.node);
  if (found == audits_.end()) return;
  Audit& audit = found->second;
  const Dot end = audit.unread.back();
  if (entries.actor != end.actor || entries.after != audit.read_seq) return;
  for (const Entries::Item& item : entries.items) {
    if (const auto* record = std::get_if<Record>(&item.entry))
      ledger_.delete_if_collected(*record);
    else
      ledger_.resolve_if_collected(std::get<Conflict>(item.entry));
  }
  audit.due_ms = 0;
  audit.read_seq = entries.upto < end.seq ? entries.upto : 0;
  if (audit.read_seq == 0) audit.unread.pop_back();
  if (!audit.unread.empty()) return;
  audits_.erase(found);
  save();
}

void StalePeers::tick() {
  for (auto& [node, audit] : audits_) {
    if (env_.now.mono_ms < audit.due_ms || !peers_.greeted(node)) continue;
    audit.due_ms = env_.now.mono_ms + kRequestTimeoutMs;
    env_.send(node, Lane::control, Need{{{audit.unread.back().actor, audit.read_seq}}});
  }
}

}  // namespace syncline::core
