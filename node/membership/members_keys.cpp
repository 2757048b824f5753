// The part of Members that publishes and lists keys.
#include <algorithm>

#include "node/membership/members.h"
#include "protocol/limits.h"

namespace syncline {

// Every writer of a key writes the same terms, so it does not matter whose record wins.
void Members::on(const AddKey& event, Now now) {
  const std::string path = key_path(event.key.admitter);
  const auto entry = index_->get(kClusterFolder, path);
  if (entry && entry->live && decode_key(entry->live->content.target)) return;
  put(path, encode_key(event.key), now);
}

void Members::on(const RevokeKey& event, Now now) {
  write_checkpoint(event.admitter, {mark_of_key(event.admitter)}, now);
  put(revocation_path(event.admitter), encode_revocation(event.admitter), now);
}

// Publishes the keys and statements from the state directory again. If the index has been rebuilt
// on all members, these are the only copies, and a revocation would otherwise be lost.
void Members::publish_kept_keys(Now now) {
  for (ClusterKey key : options_.keys) {
    if (std::exchange(key.revoked, false))
      put(revocation_path(key.admitter), encode_revocation(key.admitter), now);
    on(AddKey{key}, now);
  }
  for (const Bytes& statement : options_.statements) put(statement_path(statement), statement, now);
}

void Members::update_keys() {
  keys_.update(replica_->values("keys"), replica_->values("revoked"));
  keys_.bar([this](const NodeId& admitter) { return !trust_.admits(admitter); });
  has_bare_revocation_ = std::ranges::any_of(keys_.all(), [this](const auto& known) {
    return known.second.revoked && !known.second.is_invitation() && trust_.admits(known.first);
  });
}

std::string Members::admitter_name(const Member& member) const {
  if (member.admitted_by.is_zero()) return "";
  const ClusterKey* key = keys_.find(member.admitted_by);
  return key && !key->issuer.is_zero() ? name_of(key->issuer)
                                       : "key " + key_name(member.admitted_by);
}

KeyStatus Members::describe(const ClusterKey& key, WallTime now) const {
  static constexpr const char* states[] = {"open", "revoked", "expired", "used"};
  KeyStatus status;
  status.id = key_name(key.admitter);
  status.kind = key.is_invitation() ? "invitation" : "key";
  status.state = states[static_cast<int>(state_of(key, members_, now))];
  status.expires = key.expires;
  if (!key.issuer.is_zero()) status.issuer = name_of(key.issuer);
  for (const Member& m : members_)
    status.admitted += m.state == MemberState::joined && m.admitted_by == key.admitter;
  return status;
}

// The open keys come first, so that no flood of revoked ones can hide them.
KeysReply Members::list_keys(WallTime now) const {
  std::vector<ClusterKey> keys = keys_.open_keys(members_, now);
  for (const auto& [admitter, key] : keys_.all())
    if (key.revoked && !key.is_invitation()) keys.push_back(key);
  keys.resize(std::min(keys.size(), limits::listed_keys));
  KeysReply reply;
  for (const ClusterKey& key : keys) reply.keys.push_back(describe(key, now));
  return reply;
}

}  // namespace syncline
