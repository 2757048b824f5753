#include "node/membership/keyring.h"

#include <algorithm>

#include "protocol/limits.h"

namespace syncline {

constexpr std::size_t kKeyDigits = 4;  // the shortest start of an id that may name a key

static bool has_expired(const ClusterKey& key, WallTime now) {
  return key.is_invitation() && key.expires <= now;
}

const NodeId& voucher_of(const Member& member) {
  return member.admitted_by.is_zero() ? member.node : member.admitted_by;
}

KeyState state_of(const ClusterKey& key, std::span<const Member> members, WallTime now) {
  if (has_expired(key, now)) return KeyState::expired;
  if (key.uses > 0 && std::ranges::count(members, key.admitter, &Member::admitted_by) >= key.uses)
    return KeyState::used;
  return key.revoked ? KeyState::revoked : KeyState::open;
}

Keyring::Keyring(const ClusterId& cluster, std::span<const ClusterKey> kept) : cluster_(cluster) {
  for (const ClusterKey& key : kept) {
    keys_.emplace(key.admitter, key);
    if (key.revoked) revoked_.insert(key.admitter);
  }
}

void Keyring::update(const Values& keys, const Values& revocations) {
  for (const auto& [path, value] : keys) {
    const auto key = decode_key(value);
    if (!key || key->revoked || keys_.contains(key->admitter) || key_path(key->admitter) != path ||
        forged_.contains(value))
      continue;
    if (verify(*key, cluster_))
      keys_.emplace(key->admitter, *key);
    else
      forged_.insert(value);
  }
  for (const auto& [path, value] : revocations) {
    const auto key = keys_.find(decode_revocation(value).value_or(NodeId{}));
    if (key == keys_.end()) continue;
    key->second.revoked = true;
    revoked_.insert(key->first);
  }
}

void Keyring::bar(const std::function<bool(const NodeId&)>& is_barred) {
  for (auto& [admitter, key] : keys_)
    key.revoked = revoked_.contains(admitter) || is_barred(admitter);
}

const ClusterKey* Keyring::find(const NodeId& admitter) const {
  const auto key = keys_.find(admitter);
  return key == keys_.end() ? nullptr : &key->second;
}

const ClusterKey* Keyring::find(const TokenId& id) const {
  NodeId first;
  std::ranges::copy(id, first.bytes.begin());
  const auto key = keys_.lower_bound(first);
  return key == keys_.end() || key->second.id() != id ? nullptr : &key->second;
}

// The errors do not quote `word`: somebody may have pasted the key itself.
Result<std::vector<NodeId>> Keyring::named(const std::string& word) const {
  std::vector<NodeId> found;
  for (const auto& [admitter, key] : keys_)
    if (word.size() >= kKeyDigits && key_name(admitter).starts_with(word))
      found.push_back(admitter);
  if (found.empty()) return fail(Error::Code::not_found, "no such key; see: syncline key list");
  if (key_name(found.front()) != key_name(found.back()))
    return fail(Error::Code::invalid, "more than one key matches; give more digits of the ID");
  return found;
}

std::vector<ClusterKey> Keyring::open_keys(std::span<const Member> members, WallTime now) const {
  std::vector<ClusterKey> open;
  for (const auto& [admitter, key] : keys_)
    if (state_of(key, members, now) == KeyState::open) open.push_back(key);
  return open;
}

std::vector<ClusterKey> Keyring::worth_keeping(std::span<const Member> members,
                                               WallTime now) const {
  std::set<NodeId> vouchers;
  for (const Member& member : members) vouchers.insert(voucher_of(member));
  std::vector<ClusterKey> kept;
  for (const auto& [admitter, key] : keys_)
    if (vouchers.contains(admitter) || !has_expired(key, now)) kept.push_back(key);
  for (ClusterKey& key : kept) key.revoked = revoked_.contains(key.admitter);
  std::ranges::stable_partition(kept, [&](const auto& k) { return vouchers.contains(k.admitter); });
  kept.resize(std::min(kept.size(), limits::listed_keys));
  return kept;
}

}  // namespace syncline
