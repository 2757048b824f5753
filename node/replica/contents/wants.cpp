#include "node/replica/contents/wants.h"

#include "protocol/limits.h"

namespace syncline::core {

constexpr std::size_t kMaxWantsPerPeer = 256;
// With this on top, the credit still stays below what the daemon queues for a full lane.
constexpr std::size_t kUrgentCreditBytes = 2 << 20;

bool Wants::has_credit(const NodeId& peer, std::uint64_t bytes, bool urgent) const {
  const auto account = accounts_.find(peer);
  if (account == accounts_.end()) return true;
  return account->second.wants.size() < kMaxWantsPerPeer &&
         account->second.owed_bytes + bytes <= kCreditBytes + (urgent ? kUrgentCreditBytes : 0);
}

void Wants::add(const NodeId& peer, Want::Item item) {
  Account& account = accounts_[peer];
  item.id = ++last_id_;
  account.wants[item.id] = {item.folder, item.hash, item.offset, item.length};
  account.owed_bytes += item.length;
  account.unsent.push_back(std::move(item));
}

std::optional<Wants::Outstanding> Wants::take(const NodeId& peer, std::uint64_t id) {
  Account& account = accounts_[peer];
  const auto want = account.wants.extract(id);
  if (!want) return std::nullopt;
  account.owed_bytes -= want.mapped().length;
  return want.mapped();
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

bool Wants::expire() {
  if (env_.now.mono_ms < next_expiry_ms_) return false;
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
  return !expired.empty();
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

std::uint64_t Wants::progress_ms(const NodeId& peer, bool bulk) const {
  const auto account = accounts_.find(peer);
  return account == accounts_.end() ? 0 : account->second.progress_ms[bulk];
}

}  // namespace syncline::core
