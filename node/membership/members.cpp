#include "node/membership/members.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "protocol/limits.h"

namespace syncline {

constexpr const char* kDepartureConfirmed = "told of leaving";  // a key in the index
constexpr std::size_t kIdDigits = 4;  // the shortest id prefix that may name a member

Members::Members(MemberOptions options)
    : options_(std::move(options)),
      trust_(options_.cluster),
      keys_(options_.cluster, options_.keys),
      roster_(options_.cluster, options_.self, options_.trusted) {
  self_ = roster_.members().front();
  for (const Bytes& statement : options_.statements) trust_.add(statement);
}

std::vector<MemberEffect> Members::step(const MemberEvent& event, Now now) {
  if (!started_ms_) started_ms_ = now.mono_ms;
  std::visit([&](const auto& e) { on(e, now); }, event);
  return std::exchange(effects_, {});
}

const Member* Members::find(const NodeId& node) const {
  const auto it = std::ranges::find(members_, node, &Member::node);
  return it == members_.end() ? nullptr : &*it;
}

std::vector<NodeId> Members::peers() const {
  std::vector<NodeId> out;
  for (const Member& m : members_)
    if (m.node != options_.self && m.state == MemberState::joined && !is_absent(m.node))
      out.push_back(m.node);
  return out;
}

std::vector<std::string> Members::other_archives() const {
  std::vector<std::string> names;
  for (const Member& m : members_)
    if (m.node != options_.self && m.state == MemberState::joined && traits_of(m).archive)
      names.push_back(m.name);
  return names;
}

std::string Members::name_of(const NodeId& node) const {
  if (const Member* m = find(node)) return m->name;
  const std::string name = replica_ ? replica_->name_of(node) : std::string();
  if (name.empty()) return to_hex(node).substr(0, 12);
  // A forgotten member must not be taken for a persistent one.
  const bool is_taken = std::ranges::any_of(
      members_, [&](const Member& m) { return m.name == name && !m.ephemeral; });
  return is_taken ? fmt::format("{} ({:.8})", name, to_hex(node)) : name;
}

std::vector<std::string> Members::names_of(const std::vector<NodeId>& nodes) const {
  std::vector<std::string> names;
  for (const NodeId& node : nodes) names.push_back(name_of(node));
  return names;
}

std::string Members::writer_name(const Record& record) const {
  const NodeId node = replica_->writer_of(record);
  if (node.is_zero()) return to_hex(record.dot.actor);
  // A member chooses its own name, and may choose that of another. Ephemeral ones share names.
  const std::string name = name_of(node);
  const Member* writer = find(node);
  const bool is_ephemeral = !writer || writer->ephemeral;
  const bool ambiguous = std::ranges::any_of(members_, [&](const Member& m) {
    return m.name == name && m.node != node && m.state == MemberState::joined &&
           !(is_ephemeral && m.ephemeral);
  });
  return ambiguous ? fmt::format("{} ({:.16})", name, to_hex(node)) : name;
}

bool Members::is_gone() const {
  const Member* self = find(options_.self);
  return self && self->state != MemberState::joined;
}

bool Members::keeps_links() const {
  const Member* self = find(options_.self);
  return !is_gone() || (self->state == MemberState::left && !index_->meta(kDepartureConfirmed));
}

void Members::put(const std::string& path, const std::optional<Bytes>& value, Now now) {
  replica_->put_value(path, value, now);
  effects_.emplace_back(Tick{});
}

void Members::put(const Departure& departure, Now now) {
  put(departure_path(departure.node), encode_departure(departure), now);
}

void Members::on(const Listening& event, Now now) {
  Member self = self_;
  // The state directory says that this node has left. A rebuilt index lacks the record from which
  // the peers learn that, so it is written again.
  if (self.state != MemberState::joined &&
      !replica_->values("gone").contains(departure_path(self.node)))
    put({self.node, self.state, self.node}, now);
  self.addresses = event.addresses;
  self.name = options_.name;
  self.http = event.http;
  self.ephemeral = options_.ephemeral;
  self.extensions = encode_traits(options_.traits);
  listening_ = event;
  if (!check(self)) self.http.clear();  // many long addresses left no room
  while (!check(self) && !self.addresses.empty()) self.addresses.pop_back();
  sign(self, options_.cluster, options_.key);
  put(member_path(self.node), encode_member(self), now);
  publish_kept_keys(now);
  if (self.admitted_by.is_zero()) on(AddKey{founder_key(self.node, options_.key)}, now);
}

void Members::on(const Admitted& event, Now now) {
  put(member_path(event.member.node), encode_member(event.member), now);
  // An invitation is revoked at its last use. Its uses are counted among the known members, so it
  // would otherwise become valid again when one of those is forgotten.
  const ClusterKey* key = keys_.find(event.member.admitted_by);
  if (key && std::ranges::count(members_, key->admitter, &Member::admitted_by) + 1 == key->uses)
    put(revocation_path(key->admitter), encode_revocation(key->admitter), now);
}

// Only a member itself may change its name and addresses, so its record is normally left to it. The
// exception is a member that was forgotten: it does not know that its record was deleted, and so
// would never write it again.
void Members::on(const Introduced& event, Now now) {
  const std::string path = member_path(event.member.node);
  const auto entry = index_->get(kClusterFolder, path);
  if (entry && entry->live && entry->live->content.kind == Kind::deleted)
    put(path, encode_member(event.member), now);
  roster_.trust(event.member);
  effects_.emplace_back(MembersChanged{});
  effects_.emplace_back(Tick{});
}

static std::vector<MemberRecord> member_records(const Index& index, const Replica& replica) {
  std::vector<MemberRecord> records;
  for (const auto& [path, value] : replica.values("members")) {
    const Dot dot = index.peek(kClusterFolder, path)->live->dot;
    auto member = decode_member(value);
    if (member && member_path(member->node) == path)
      records.push_back({*std::move(member), dot, replica.node_of(dot.actor)});
  }
  return records;
}

// Returns how many records name no member. Whether a departure counts may depend on its writer,
// which may be among the new members.
std::size_t Members::update_roster(Now now) {
  const std::vector<MemberRecord> records = member_records(*index_, *replica_);
  std::vector<Departure> gone = departures(now);
  std::size_t ignored = roster_.update(records, gone, keys_, trust_);
  const std::vector<Member> before = std::exchange(members_, roster_.members());
  if (!trust_.heads().empty() && std::exchange(gone, departures(now)) != gone) {
    ignored = roster_.update(records, gone, keys_, trust_);
    members_ = roster_.members();
  }
  for (const Member& m : before) {
    if (trust_.heads().empty() || m.state != MemberState::joined || find(m.node)) continue;
    effects_.emplace_back(LogLine{
        true, fmt::format("{} (id {:.16}) is no longer in the cluster: its key is not valid",
                          m.name, to_hex(m.node))});
    report_forgotten(m.node);
  }
  std::erase_if(rivals_, [this](const NodeId& rival) {
    return find(rival) && find(rival)->state == MemberState::joined;
  });
  // The replica counts a member until tell_replica() says otherwise.
  if (std::exchange(departures_, gone.size()) != gone.size()) effects_.emplace_back(Tick{});
  return ignored;
}

void Members::on(const MembersChanged&, Now now) {
  judge_statements(now);
  update_keys();
  const std::size_t ignored = update_roster(now);
  if (ignored > std::exchange(ignored_records_, ignored))
    effects_.emplace_back(LogLine{
        true,
        fmt::format(
            "ignoring {} of the listed servers: no known key admitted them, or the cluster is full",
            ignored)});
  witness_keys(now);
  forget_deleted();
  members_ = roster_.members();
  const auto notes = replica_->values("away");
  absences_.update(members_, notes, now);
  review_absences(now);
  tell_replica();
  tidy_records(notes, now);
  std::vector<Member> saved;
  for (const Member& m : members_) {
    if (m.state == MemberState::joined || m.node == options_.self) saved.push_back(m);
  }
  effects_.emplace_back(
      KeepMembers{saved, keys_.worth_keeping(saved, WallTime{now.wall_ms}), trust_.proof()});
}

void Members::on(const Leave&, Now now) {
  put({options_.self, MemberState::left, options_.self}, now);
}

void Members::on(const Evict& event, Now now) {
  write_checkpoint(event.node, {mark_of_departure(event.node)}, now);
  put({event.node, MemberState::evicted, options_.self}, now);
}

bool Members::is_departure_known() const {
  if (!is_gone()) return false;
  if (index_->meta(kDepartureConfirmed)) return true;
  // A member that stays must have the departure, because two nodes that leave together could
  // otherwise tell only each other. If nobody stays, any peer will do.
  const std::vector<NodeId> staying = peers();
  return std::ranges::any_of(replica_->peers(), [&](const PeerView& p) {
    return p.linked && p.behind == 0 && (staying.empty() || std::ranges::count(staying, p.node));
  });
}

void Members::on(const Tick&, Now now) {
  review_absences(now);
  note_who_is_aware();
  complete_revocations(now);
  if (is_departure_known() && keeps_links()) finish_leaving();
}

void Members::finish_leaving() {
  index_->put_meta(kDepartureConfirmed, "1");
  effects_.emplace_back(MembersChanged{});
  effects_.emplace_back(Tick{});
  effects_.emplace_back(LogLine{false, "this server has left the cluster"});
}

// A peer closes its connection as soon as it knows of a departure, so the record of an eviction, or
// the acknowledgement of this node's leaving, may never arrive. The reason that the peer gives for
// closing takes the place of either.
void Members::on(const Disowned& event, Now now) {
  const Member* by = find(event.by);
  if (by && by->state == MemberState::evicted) return note_rival(event.by);
  if (!by || by->state != MemberState::joined) return;
  if (is_gone()) return keeps_links() ? finish_leaving() : void();
  const std::string claim = by->name + " says that this server was evicted";
  if (may_be_deceived(event.by)) {
    replica_->refused_by(event.by, claim, false);
    effects_.emplace_back(Tick{});
    return;
  }
  effects_.emplace_back(LogLine{true, claim});
  put({options_.self, MemberState::evicted, event.by}, now);
}

Result<const Member*> Members::find_peer(const std::string& word, std::string_view if_self) const {
  if (is_gone())
    return fail(Error::Code::refused,
                "this server is no longer in the cluster; run the command on another one");
  const Member* found = nullptr;
  for (const Member& m : members_) {
    const bool by_id = word.size() >= kIdDigits && to_hex(m.node).starts_with(word);
    if (m.name != word && !by_id) continue;
    // A former member may have had the same name.
    if (found && found->state == MemberState::joined && m.state == MemberState::joined)
      return fail(
          Error::Code::invalid,
          word + " matches more than one server; give the ID from: syncline cluster members");
    if (!found || m.state == MemberState::joined) found = &m;
  }
  if (!found)
    return fail(Error::Code::not_found, "no server " + word + "; see: syncline cluster members");
  if (found->node == options_.self)
    return fail(Error::Code::refused, fmt::format("{} is this server; {}", found->name, if_self));
  if (found->state != MemberState::joined)
    return fail(Error::Code::refused, found->name + " is no longer in the cluster");
  return found;
}

Result<EvictReply> Members::plan_eviction(const std::string& word, WallTime now) const {
  const auto found = find_peer(word, "to remove it, run: syncline cluster leave");
  if (!found) return std::unexpected(found.error());
  EvictReply reply{(*found)->name, (*found)->node};
  for (const Member& m : roster_.admitted_by(reply.id, keys_))
    reply.admitted.push_back({m.name, m.node});
  for (const KeyStatus& key : list_keys(now).keys)
    if (key.state == "open") reply.open_keys.push_back(key.id);
  reply.awaited = replica_->awaited_from(reply.id, limits::status_held);
  return reply;
}

MembersReply Members::list() const {
  static constexpr const char* states[] = {"joined", "left", "evicted"};
  const auto views = replica_->peers();
  MembersReply reply;
  for (const Member& m : members_) {
    MemberStatus v;
    v.name = m.name;
    v.id = m.node;
    v.addresses = m.addresses;
    v.http = m.http;
    v.state = states[static_cast<int>(m.state)];
    if (is_absent(m.node)) v.state = has_stopped(m.node) ? "stopped" : "absent";
    v.ephemeral = m.ephemeral;
    v.archive = traits_of(m).archive;
    v.self = m.node == options_.self;
    v.linked = v.self || std::any_of(views.begin(), views.end(), [&](const PeerView& p) {
                 return p.node == m.node && p.linked;
               });
    v.admitted_by = admitter_name(m);
    reply.members.push_back(std::move(v));
  }
  return reply;
}

}  // namespace syncline
