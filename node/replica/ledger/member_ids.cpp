#include "node/replica/ledger/member_ids.h"

#include <algorithm>

#include "node/replica/base/entries.h"
#include "protocol/limits.h"
#include "protocol/member.h"
#include "protocol/rule.h"

namespace syncline::core {

// Computes the list of members, and caches it.
//
// Example: the index has member records of A, B, C and D, and a record that says that D is gone. At
// the start nobody has verified these, so the list is A, B and C. Then set_verified() names A, B
// and D, because no trusted key has signed C's admission, and an intruder has written D's
// departure. From then on only that list counts.
const MemberIds::MemberList& MemberIds::member_list() const {
  if (cache_) return *cache_;
  std::set<NodeId> ids(given_.begin(), given_.end());
  if (!verified_) {
    for (const auto& [path, entry] :
         env_.index.below(kClusterFolder, "members", "", limits::known_members)) {
      const auto id = from_hex(std::string_view(path).substr(path.find('/') + 1));
      if (exists(entry) && id && id->size() == NodeId::size) ids.insert(NodeId::from(*id));
    }
  }
  std::string departure;
  for (const auto& [path, entry] :
       env_.index.below(kClusterFolder, "gone", "", limits::values_of_a_kind)) {
    if (!exists(entry)) continue;
    const auto gone = decode_departure(entry.live->content.target);
    if (!gone || departure_path(gone->node) != path) continue;
    // An intruder may have written this departure, so the verified list takes precedence. If the
    // departure is genuine, the next set_verified() will leave the node out.
    const bool is_named = ids.contains(gone->node) || absent_.contains(gone->node);
    if (verified_ && is_named) continue;
    ids.erase(gone->node);
    // Another member's departure only shortens the list. This node's own also needs a message.
    if (RULE(departed_member_is_not_counted, gone->node != env_.options.self)) continue;
    departure =
        gone->state == MemberState::left
            ? "this server has left the cluster"
            : "this server was evicted from the cluster; to rejoin, stop Syncline, delete its "
              "state directory, and join again with an empty folder";
    if (env_.options.archive)
      departure = "this archive is out of the cluster, and keeps its history; see backups.md";
  }
  return cache_.emplace(
      MemberList{{ids.begin(), ids.end()}, voters_among(ids), std::move(departure)});
}

std::vector<NodeId> MemberIds::voters_among(std::set<NodeId> ids) const {
  if (env_.options.ephemeral || env_.options.archive || env_.options.limits.without_majority)
    return {};
  std::erase_if(ids, [this](const NodeId& member) {
    return ephemeral_.contains(member) || is_archive(member);
  });
  ids.insert(env_.options.self);
  return {ids.begin(), ids.end()};
}

bool MemberIds::all_others_in(const std::set<NodeId>& nodes) const {
  return !ids().empty() && std::ranges::all_of(ids(), [&](const NodeId& member) {
    return member == env_.options.self || nodes.contains(member);
  });
}

NodeId MemberIds::node_of(const ActorId& actor) const {
  if (actor == env_.options.actor) return env_.options.self;
  const auto entry = env_.index.get(kClusterFolder, actor_path(actor));
  if (!entry || !entry->live) return {};
  const auto certificate = decode_actor(entry->live->content.target);
  return certificate && certificate->actor == actor ? certificate->node : NodeId{};
}

bool MemberIds::has_absent_writer(const Record& version) const {
  return absent_.contains(node_of(origin_of(version).dot.actor));
}

static std::string writer_name_key(const NodeId& node) {
  return Bytes("name/").append(node.view());
}

std::string MemberIds::name_of(const NodeId& node) const {
  return env_.load(writer_name_key(node));
}

void MemberIds::keep_name(BytesView certificate) {
  if (const auto actor = decode_actor(certificate); actor && !actor->name.empty())
    env_.save(writer_name_key(actor->node), actor->name);
}

void MemberIds::set_verified(std::vector<NodeId> members, std::vector<NodeId> absent,
                             std::vector<NodeId> ephemeral, std::vector<NodeId> archives) {
  archives_ = {archives.begin(), archives.end()};
  ephemeral_ = {ephemeral.begin(), ephemeral.end()};
  absent_ = {absent.begin(), absent.end()};
  given_ = std::move(members);
  verified_ = true;
  invalidate();
}

void MemberIds::invalidate() { cache_.reset(); }

}  // namespace syncline::core
