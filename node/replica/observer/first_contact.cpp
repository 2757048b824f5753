#include "node/replica/observer/first_contact.h"

#include "node/replica/api/stored_rules.h"
#include "protocol/rule.h"

namespace syncline::core {

using Stage = FolderScope::Stage;

// True after the upgrade from a release in which a send-only folder did not obey the cluster's
// rules.
static bool has_never_stored_rules(const FolderScope& folder) {
  return folder.policy.lacks_cluster_rules(folder.get(kIgnoreFile)) &&
         StoredClusterRules::load(folder.index, folder.id).sources.cluster.is_zero();
}

static bool has_unconnected_member(const FolderScope& folder, const Peers& peers) {
  return std::ranges::any_of(folder.ledger.members.ids(), [&](const NodeId& member) {
    return member != folder.env.options.self && !peers.greeted(member);
  });
}

FirstContact::FirstContact(FolderScope& folder, const Gossip& gossip)
    : folder_(folder), gossip_(gossip), is_new_member_(!gossip.announcer.role.fully_synced) {
  if (RULE(new_folder_awaits_ignore_rules,
           !gossip.announcer.role.fully_synced || folder.was_never_scanned()) ||
      RULE(upgraded_sender_awaits_cluster_rules, has_never_stored_rules(folder)))
    folder.stage = Stage::awaits_logs;
  tick();
}

bool FirstContact::has_logs() const {
  const Peers& peers = gossip_.peers;
  return gossip_.announcer.role.fully_synced || peers.any([&](const Peer& peer) {
    return peer.role.is_source() && peers.has_caught_up_with(peer);
  });
}

// True if the index has an ignore file that is not in effect yet, and can be expected to be.
bool FirstContact::lacks_rules() const {
  const std::string path(kIgnoreFile);
  const PathEntry entry = folder_.get(path);
  if (live_kind(entry) != Kind::file) return false;
  if (entry.held != Held::no)
    return RULE(new_sender_awaits_cluster_rules, folder_.policy.send_only()) &&
           folder_.awaits_cluster_rules;
  if (!entry.pending()) return !folder_.obeys_own_rules();
  const Problems& problems = folder_.problems;
  // A server that is down may still send the file.
  const bool is_lost =
      problems.is_denied(path) &&
      !RULE(absent_member_may_have_rules, has_unconnected_member(folder_, gossip_.peers));
  return !problems.is_stuck(path) || (problems.is_unavailable(path) && !is_lost);
}

void FirstContact::tick() {
  if (folder_.is_syncing()) {
    if (folder_.has_unread_files)
      folder_.has_unread_files = !folder_.table.has_read_everything(waited_upto_, "");
    return;
  }
  // Other new members take a bootstrapped one's copy for complete, so it must publish that first.
  folder_.has_unread_files = is_new_member_ && gossip_.announcer.role.fully_synced;
  waited_upto_ = folder_.env.last_change;
  folder_.lacks_ignore_rules = lacks_rules();
  if (!has_logs())
    folder_.stage = Stage::awaits_logs;
  else
    folder_.stage = folder_.lacks_ignore_rules ? Stage::awaits_rules : Stage::syncing;
}

}  // namespace syncline::core
