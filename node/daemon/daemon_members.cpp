#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <algorithm>

#include "node/daemon/daemon.h"
#include "node/home/folder_owner.h"

namespace syncline {

// The cluster's own folder must say where this node is now; a newcomer's first run also brings what
// its inviter told it.
void Daemon::publish_self() {
  const std::string listen_port = transport_->local_address();
  Config at = home_.config;
  const auto colon = listen_port.rfind(':');
  if (colon != std::string::npos)
    at.listen = at.listen.substr(0, at.listen.rfind(':')) + listen_port.substr(colon);
  for (const Member& known : home_.members) {
    if (known.node != home_.identity.node) continue;
    // An index that was made anew does not know it.
    if (known.state != MemberState::joined &&
        !replica_->values("gone").contains(departure_path(known.node)))
      put_departure(known.node, known.state, known.node);
    Member self = known;
    // A wildcard address was replaced by the inviter with one that works: keep it unless the
    // configuration says something definite.
    const std::vector<std::string> own = own_addresses(at);
    const bool wildcard = at.advertise.empty() &&
                          (at.listen.rfind("0.0.0.0", 0) == 0 || at.listen.rfind("[::]", 0) == 0);
    if (!wildcard || self.addresses.empty()) self.addresses = own;
    self.name = home_.config.name;
    self.http = http_->local_address();
    if (!check(self)) self.http.clear();  // many long addresses left no room
    sign(self, home_.cluster.cluster, home_.identity.signing);
    replica_->put_value(member_path(self.node), encode_member(self), now());
  }
  tell(Tick{});
}

static std::vector<MemberRecord> member_records(const Index& index, const Replica& replica) {
  std::vector<MemberRecord> records;
  for (const auto& [path, entry] : index.below(kClusterFolder, "members", "", SIZE_MAX)) {
    if (!entry.live) continue;
    const Dot& dot = entry.live->dot;
    auto member = decode_member(entry.live->content.target);
    if (member && member_path(member->node) == path)
      records.push_back({*std::move(member), dot, replica.node_of(dot.actor)});
  }
  return records;
}

static std::vector<Departure> departures(const Replica& replica) {
  std::vector<Departure> all;
  for (const auto& [path, value] : replica.values("gone")) {
    const auto departure = decode_departure(value);
    if (departure && departure_path(departure->node) == path) all.push_back(*departure);
  }
  return all;
}

// Brings the roster up to date, and passes it on to the replica, the links and the home directory.
void Daemon::update_members() {
  members_changed_ = false;
  const std::size_t ignored =
      roster_.update(member_records(*index_, *replica_), departures(*replica_));
  if (ignored > std::exchange(ignored_member_records_, ignored))
    spdlog::warn(
        "{} member records are ignored: no known member admitted them, or the cluster is full",
        ignored);
  members_ = roster_.members();
  std::vector<NodeId> joined;
  std::vector<LinkPeer> peers;
  std::vector<Member> saved;
  for (const Member& m : members_) {
    const NodeId& node = m.node;
    if (m.state == MemberState::joined) joined.push_back(node);
    if (node == home_.identity.node) {
      saved.push_back(m);
      continue;
    }
    const bool hangs_up =
        m.state == MemberState::left &&
        link_up_.contains(node);  // itself, once it has heard that it was understood
    if (m.state == MemberState::joined) saved.push_back(m);
    peers.push_back({node, m.link_key, m.addresses, m.state != MemberState::joined && !hangs_up});
  }
  replica_->set_members(std::move(joined));
  if (!keeps_links()) peers.clear();
  transport_->set_peers(peers);
  // Beside the index, so that a node whose index had to be made anew still knows whom to trust and
  // call.
  if (std::string text = members_text(saved); text != members_saved_) {
    if (const Status s = write_private(home_.path + "/members", text); !s)
      spdlog::warn("{}", s.error().message);
    else
      members_saved_ = std::move(text);
  }
}

const Member* Daemon::member(const NodeId& node) const {
  const auto it = std::find_if(members_.begin(), members_.end(),
                               [&](const Member& m) { return m.node == node; });
  return it == members_.end() ? nullptr : &*it;
}

std::string Daemon::name_of(const NodeId& node) const {
  const Member* m = member(node);
  return m ? m->name : to_hex(node).substr(0, 12);
}

std::string Daemon::writer_name(const ActorId& actor) const {
  const NodeId node = replica_->node_of(actor);
  if (node.is_zero()) return to_hex(actor);
  // A member chooses its own name, and may choose that of another.
  const std::string name = name_of(node);
  const bool ambiguous = std::ranges::any_of(members_, [&](const Member& m) {
    return m.name == name && m.node != node && m.state == MemberState::joined;
  });
  return ambiguous ? to_hex(node).substr(0, 16) : name;
}

// Nodes that cannot be told apart, by their keys or by their names.
std::vector<std::string> Daemon::member_problems() const {
  std::vector<std::string> out;
  std::map<std::string, int> names;
  for (const Member& m : members_) {
    if (m.state != MemberState::joined) continue;
    if (++names[m.name] == 2)
      out.push_back(fmt::format(
          "more than one member is named {}: give the others another `name` in config.toml",
          m.name));
    if (const std::string at = transport_->stats(m.node).second_address; !at.empty())
      out.push_back(
          fmt::format("two nodes run with {}'s keys, one of them at {}: stop the copy, remove its "
                      "home and join it anew",
                      m.name, at));
  }
  return out;
}

void Daemon::dial_failed(const NodeId& peer, const std::string& reason) {
  spdlog::warn("no link to {}: {}", name_of(peer), reason);
}

void Daemon::caller_refused(const std::string& address, const std::string& reason) {
  spdlog::info("a caller at {} was sent away: it {}", address, reason);
}

// ---- newcomers
// --------------------------------------------------------------------------------------------------------------

std::optional<Key32> Daemon::token_secret(const std::array<std::uint8_t, 8>& token_id) {
  return invites_->secret(token_id, WallTime{now().wall_ms});
}

void Daemon::join_opened(JoinLinkId link, const Key32& newcomer,
                         const std::array<std::uint8_t, 8>& token_id, const std::string& address) {
  join_links_[link] = {newcomer, token_id, address};
}

void Daemon::join_received(JoinLinkId link, BytesView message) {
  const auto it = join_links_.find(link);
  if (it == join_links_.end()) return;
  const AdmitContext context{home_.cluster, home_.identity.signing, members_, *invites_,
                             WallTime{now().wall_ms}};
  Admission admission =
      admit(message, it->second.key, it->second.token_id, it->second.address, context);
  if (admission.admitted) {
    admission.reply.owner = read_folder_owner(first_folder().path());
    replica_->put_value(member_path(admission.admitted->node), encode_member(*admission.admitted),
                        now());
    tell(Tick{});
    spdlog::info("{} joined from {}", admission.admitted->name, it->second.address);
  } else {
    spdlog::warn("a join from {} was refused: {}", it->second.address, admission.reply.refusal);
  }
  process();  // the member's record is written before the newcomer is told
  transport_->join_send(link, encode_join_reply(admission.reply));
  transport_->join_close(link);
}

void Daemon::join_closed(JoinLinkId link, const std::string&) { join_links_.erase(link); }

}  // namespace syncline
