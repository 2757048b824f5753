#include "node/daemon/members.h"

#include <spdlog/spdlog.h>

namespace syncline {

constexpr const char* kDepartureConfirmed = "told of leaving";  // a key in the index
constexpr std::size_t kIdDigits = 4;  // the shortest id prefix that may name a member

const Member* Members::find(const NodeId& node) const {
  const auto it = std::ranges::find(members_, node, &Member::node);
  return it == members_.end() ? nullptr : &*it;
}

std::vector<NodeId> Members::peers() const {
  std::vector<NodeId> out;
  for (const Member& m : members_)
    if (m.node != home_.identity.node && m.state == MemberState::joined) out.push_back(m.node);
  return out;
}

std::string Members::name_of(const NodeId& node) const {
  const Member* m = find(node);
  return m ? m->name : to_hex(node).substr(0, 12);
}

std::vector<std::string> Members::names_of(const std::vector<NodeId>& nodes) const {
  std::vector<std::string> names;
  for (const NodeId& node : nodes) names.push_back(name_of(node));
  return names;
}

std::string Members::writer_name(const Record& record) const {
  const NodeId node = driver_.replica().writer_of(record);
  if (node.is_zero()) return to_hex(record.dot.actor);
  // A member chooses its own name, and may choose that of another.
  const std::string name = name_of(node);
  const bool ambiguous = std::ranges::any_of(members_, [&](const Member& m) {
    return m.name == name && m.node != node && m.state == MemberState::joined;
  });
  return ambiguous ? to_hex(node).substr(0, 16) : name;
}

bool Members::is_gone() const {
  const Member* self = find(home_.identity.node);
  return self && self->state != MemberState::joined;
}

bool Members::keeps_links() const {
  const Member* self = find(home_.identity.node);
  return !is_gone() ||
         (self->state == MemberState::left && !driver_.index().meta(kDepartureConfirmed));
}

void Members::publish_self(std::vector<std::string> addresses, const std::string& http_address) {
  Member self = *std::ranges::find(home_.members, home_.identity.node, &Member::node);
  // A rebuilt index lacks the departure record.
  if (self.state != MemberState::joined &&
      !driver_.replica().values("gone").contains(departure_path(self.node)))
    put_departure(self.node, self.state, self.node);
  self.addresses = std::move(addresses);
  self.name = home_.config.name;
  self.http = http_address;
  if (!check(self)) self.http.clear();  // many long addresses left no room
  sign(self, home_.cluster.cluster, home_.identity.signing);
  driver_.replica().put_value(member_path(self.node), encode_member(self), current_time());
  driver_.post(Tick{});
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

void Members::update() {
  dirty_ = false;
  const std::size_t ignored = roster_.update(member_records(driver_.index(), driver_.replica()),
                                             departures(driver_.replica()));
  if (ignored > std::exchange(ignored_records_, ignored))
    spdlog::warn(
        "{} member records are ignored: no known member admitted them, or the cluster is full",
        ignored);
  members_ = roster_.members();
  std::vector<NodeId> joined;
  std::vector<Member> saved;
  for (const Member& m : members_) {
    if (m.state == MemberState::joined) joined.push_back(m.node);
    if (m.state == MemberState::joined || m.node == home_.identity.node) saved.push_back(m);
  }
  driver_.replica().set_members(std::move(joined));
  // A node that has to rebuild its index must still know whom to trust and dial.
  if (std::string text = members_text(saved); text != saved_text_) {
    if (const Status s = write_private(home_.path + "/members", text); !s)
      spdlog::warn("{}", s.error().message);
    else
      saved_text_ = std::move(text);
  }
}

void Members::put_departure(const NodeId& node, MemberState state, const NodeId& by) {
  driver_.replica().put_value(departure_path(node), encode_departure({node, state, by}),
                              current_time());
  driver_.post(Tick{});
}

bool Members::confirm_departure() {
  if (!is_gone()) return false;
  if (driver_.index().meta(kDepartureConfirmed)) return true;
  // Two nodes that leave together may have told only each other. That counts only if nobody stays.
  const std::vector<NodeId> staying = peers();
  const bool confirmed = std::ranges::any_of(driver_.replica().peers(), [&](const PeerView& p) {
    return p.linked && p.behind == 0 && (staying.empty() || std::ranges::count(staying, p.node));
  });
  if (confirmed && keeps_links()) finish_leaving();
  return confirmed;
}

void Members::finish_leaving() {
  driver_.index().put_meta(kDepartureConfirmed, "1");
  dirty_ = true;
  driver_.post(Tick{});
  spdlog::info("this node has left the cluster");
}

// Peers may close their links before the departure record, or its acknowledgement, gets here.
void Members::disowned(const NodeId& peer) {
  const Member* by = find(peer);
  if (!by || by->state != MemberState::joined) return;
  if (is_gone()) return keeps_links() ? finish_leaving() : void();
  spdlog::warn("{} does not list this node as a member any more: it was evicted", name_of(peer));
  put_departure(home_.identity.node, MemberState::evicted, peer);
}

Result<const Member*> Members::find_peer(const std::string& word, std::string_view if_self) const {
  if (is_gone()) return fail(Error::Code::refused, "this node is not a member any more");
  const Member* found = nullptr;
  for (const Member& m : members_) {
    const bool by_id = word.size() >= kIdDigits && to_hex(m.node).starts_with(word);
    if (m.name != word && !by_id) continue;
    // A former member may have had the same name.
    if (found && found->state == MemberState::joined && m.state == MemberState::joined)
      return fail(Error::Code::invalid,
                  word + " is more than one member; give more digits of the id");
    if (!found || m.state == MemberState::joined) found = &m;
  }
  if (!found)
    return fail(Error::Code::not_found, "no member " + word + "; see: syncline cluster members");
  if (found->node == home_.identity.node)
    return fail(Error::Code::refused, fmt::format("{} is this node; {}", found->name, if_self));
  if (found->state != MemberState::joined)
    return fail(Error::Code::refused, found->name + " is not a member any more");
  return found;
}

void Members::evict(const EvictRequest& request, ControlAnswer answer) {
  const auto found = find_peer(request.node, "it goes with: syncline cluster leave");
  if (!found) return answer(tl::unexpected(found.error()));
  const NodeId node = (*found)->node;
  EvictReply reply{(*found)->name, node};
  for (const Member& m : roster_.admitted_by(node)) reply.admitted.push_back({m.name, m.node});
  put_departure(node, MemberState::evicted, home_.identity.node);
  driver_.defer([this, reply, answer] {
    if (const std::string& why = driver_.problem(); !why.empty())
      return answer(fail(Error::Code::full, why + "; the eviction waits until that is fixed"));
    spdlog::info("{} was evicted by this node", reply.name);
    answer(reply);
  });
}

MembersReply Members::list() const {
  static constexpr const char* states[] = {"joined", "left", "evicted"};
  const auto views = driver_.replica().peers();
  MembersReply reply;
  for (const Member& m : members_) {
    MemberStatus v;
    v.name = m.name, v.id = m.node, v.addresses = m.addresses, v.http = m.http;
    v.state = states[static_cast<int>(m.state)];
    v.self = m.node == home_.identity.node;
    v.linked = v.self || std::any_of(views.begin(), views.end(), [&](const PeerView& p) {
                 return p.node == m.node && p.linked;
               });
    if (!m.admitted_by.is_zero()) v.admitted_by = name_of(m.admitted_by);
    reply.members.push_back(std::move(v));
  }
  return reply;
}

}  // namespace syncline
