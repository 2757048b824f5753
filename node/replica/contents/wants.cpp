#include "node/replica/contents/wants.h"

#include "protocol/limits.h"

namespace syncline::core {

constexpr std::size_t kMaxWantsPerPeer = 256, kWantsKeptForUrgent = 32;
// The extra credit for urgent requests. Together with kMaxCreditBytes, it must stay below what the
// answering daemon can hold in one of a connection's send queues.
constexpr std::size_t kUrgentCreditBytes = 2 << 20;

std::uint64_t Wants::credit_bytes(const Peer& peer) const {
  const auto found = accounts_.find(peer.node);
  return (found == accounts_.end() ? CreditWindow{} : found->second.credit).bytes(peer.rtt_ms);
}

bool Wants::has_credit(const Peer& peer, std::uint64_t bytes, bool urgent) const {
  const auto found = accounts_.find(peer.node);
  if (found == accounts_.end()) return true;
  const Account& account = found->second;
  const std::uint64_t count =
      account.wants.size() + (bytes + limits::range_bytes - 1) / limits::range_bytes;
  if (urgent)
    return count <= kMaxWantsPerPeer && account.urgent_bytes + bytes <= kUrgentCreditBytes;
  return count <= kMaxWantsPerPeer - kWantsKeptForUrgent &&
         account.outstanding_bytes + bytes <= account.credit.bytes(peer.rtt_ms);
}

std::uint64_t Wants::add(const NodeId& peer, Want::Item item) {
  Account& account = accounts_[peer];
  item.id = ++last_id_;
  account.wants[item.id] = {item.folder, item.hash,   item.offset,
                            item.length, item.urgent, account.credit.mark(env_.now.mono_ms)};
  (item.urgent ? account.urgent_bytes : account.outstanding_bytes) += item.length;
  account.unsent.push_back(std::move(item));
  return last_id_;
}

std::optional<Wants::Outstanding> Wants::take(const NodeId& peer, std::uint64_t id) {
  Account& account = accounts_[peer];
  const auto want = account.wants.extract(id);
  if (!want) return std::nullopt;
  (want.mapped().urgent ? account.urgent_bytes : account.outstanding_bytes) -= want.mapped().length;
  return want.mapped();
}

bool Wants::is_open(const NodeId& peer, std::uint64_t id) const {
  const auto account = accounts_.find(peer);
  return account != accounts_.end() && account->second.wants.contains(id);
}

void Wants::note_delivery(const Peer& peer, const Outstanding& want, std::size_t bytes) {
  // An urgent piece overtakes the others, so its time says nothing about their queue.
  if (want.urgent || bytes == 0) return;
  accounts_[peer.node].credit.on_delivered(want.requested, bytes, env_.now.mono_ms, peer.rtt_ms);
}

void Wants::cancel(const NodeId& peer, FolderId folder, const Hash128& hash) {
  const auto account = accounts_.find(peer);
  if (account == accounts_.end()) return;
  std::erase_if(account->second.unsent, [&](const Want::Item& item) {
    return item.folder == folder && item.hash == hash && take(peer, item.id);
  });
  for (auto& [id, want] : account->second.wants) {
    if (want.folder != folder || want.hash != hash) continue;
    want.hash = {};
    want.expires_ms = env_.now.mono_ms + kRequestTimeoutMs;
    next_expiry_ms_ = std::min(next_expiry_ms_, want.expires_ms);
  }
}

void Wants::expire() {
  if (env_.now.mono_ms < next_expiry_ms_) return;
  next_expiry_ms_ = kNever;
  std::vector<std::pair<NodeId, std::uint64_t>> expired;
  for (const auto& [peer, account] : accounts_) {
    for (const auto& [id, want] : account.wants) {
      if (want.expires_ms <= env_.now.mono_ms)
        expired.emplace_back(peer, id);
      else
        next_expiry_ms_ = std::min(next_expiry_ms_, want.expires_ms);
    }
  }
  for (const auto& [peer, id] : expired) take(peer, id);
}

void Wants::flush() {
  if (std::exchange(flushed_id_, last_id_) == last_id_) return;
  for (auto& [peer, account] : accounts_) {
    for (auto next = account.unsent.begin(); next != account.unsent.end();) {
      Want message;
      for (std::size_t bytes = 0; next != account.unsent.end() && bytes < kBatchBytes &&
                                  message.items.size() < limits::wants_per_message;
           ++next) {
        bytes += 128 + next->path.size();
        message.items.push_back(std::move(*next));
      }
      env_.send(peer, Lane::control, message);
    }
    account.unsent.clear();
  }
}

Wants::Service Wants::service(const NodeId& peer) const {
  const auto account = accounts_.find(peer);
  return account == accounts_.end() ? Service{} : static_cast<const Service&>(account->second);
}

void Wants::note_piece(const NodeId& peer, std::uint64_t id, bool urgent) {
  Account& account = accounts_[peer];
  account.piece_ms = env_.now.mono_ms;
  account.silent = false;
  if (!urgent) account.served_id = std::max(account.served_id, id);
}

void Wants::note_redundant(const NodeId& peer, std::uint64_t id) {
  Account& account = accounts_[peer];
  account.redundant_id = std::max(account.redundant_id, id);
}

void Wants::note_answer(const NodeId& peer, std::uint64_t id) {
  Account& account = accounts_[peer];
  if (id <= account.redundant_id) account.piece_ms = env_.now.mono_ms;
}

std::size_t Wants::count_open(FolderId folder) const {
  std::size_t count = 0;
  for (const auto& [peer, account] : accounts_) {
    for (const auto& [id, want] : account.wants)
      count += want.folder == folder && !want.hash.is_zero();
  }
  return count;
}

void Wants::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Wants");
  for (const auto& [peer, account] : accounts_) {
    std::uint64_t ordinary = 0, urgent = 0;
    for (const auto& [id, want] : account.wants) {
      (want.urgent ? urgent : ordinary) += want.length;
      expect(
          !want.hash.is_zero() || (want.expires_ms != kNever && next_expiry_ms_ <= want.expires_ms),
          "a cancelled request will expire");
    }
    expect(account.outstanding_bytes == ordinary && account.urgent_bytes == urgent,
           "a peer's outstanding bytes are the lengths of its open requests");
    for (const Want::Item& item : account.unsent)
      expect(account.wants.contains(item.id), "an unsent request is open", item.path);
  }
}

}  // namespace syncline::core
