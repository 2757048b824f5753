#include "node/membership/roster.h"

#include <algorithm>

#include "protocol/check.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

// Returns `known` with the fields that a member may change about itself.
Member with_own_changes(const Member& known, const Member& changed) {
  Member member = known;
  member.name = changed.name;
  member.addresses = changed.addresses;
  member.http = changed.http;
  member.ephemeral = changed.ephemeral;
  member.extensions = changed.extensions;
  return check(member) ? member : known;
}

}  // namespace

Roster::Roster(const ClusterId& cluster, const NodeId& self, std::span<const Member> trusted)
    : cluster_(cluster), self_(self) {
  for (const Member& member : trusted)
    if (member.state != MemberState::joined) departed_[member.node] = member.state;
  departed_in_home_ = departed_;
  const auto own = std::ranges::find(trusted, self, &Member::node);
  CHECK(own != trusted.end());
  add(*own);
  for (const Member& member : trusted) trust(member);
}

void Roster::trust(const Member& member) {
  if (has_capacity_for(member)) add(member);
}

std::size_t Roster::update(std::span<const MemberRecord> records,
                           std::span<const Departure> departures, const Keyring& keys,
                           const Trust& trust) {
  departed_ = departed_in_home_;
  for (const Departure& departure : departures) departed_[departure.node] = departure.state;
  joined_ = 0;
  for (auto& [node, member] : members_) {
    member.state = state_of(node);
    joined_ += member.state == MemberState::joined;
  }

  Records unknown;
  for (const MemberRecord& record : records) {
    const auto known = members_.find(record.member.node);
    if (known == members_.end())
      unknown[record.member.node] = &record;
    else if (record.writer == known->first)
      take_own_record(known->second, record, keys, trust);
  }
  std::vector<NodeId> excluded;
  for (const auto& [node, member] : members_)
    if (is_excluded(member, trust)) excluded.push_back(node);
  for (const NodeId& node : excluded) forget(node);
  add_admitted(unknown, keys, trust);
  std::erase_if(unknown, [this](const auto& record) { return members_.contains(record.first); });

  unproven_.clear();
  for (const auto& [node, record] : unknown) {
    if (members_.size() + unproven_.size() >= limits::known_members) break;
    if (departed_.contains(node) && has_capacity_for(record->member))
      unproven_.emplace_back(record->member).state = state_of(node);
  }
  return unknown.size() - unproven_.size();
}

void Roster::take_own_record(Member& known, const MemberRecord& record, const Keyring& keys,
                             const Trust& trust) {
  const Member& changed = record.member;
  known = with_own_changes(known, changed);
  if (changed.admitted_by == known.admitted_by || !keys.find(changed.admitted_by) ||
      forged_.contains(record.dot) || !trust.accepts(credential_of(changed)))
    return;
  if (!verify_admission(changed, cluster_)) {
    forged_.insert(record.dot);
    return;
  }
  known.admitted_by = changed.admitted_by;
  known.admission = changed.admission;
}

// A former member stays in the list although Trust rejects it, so that it can be told of its
// eviction when it connects.
bool Roster::is_excluded(const Member& member, const Trust& trust) const {
  return member.node != self_ && !departed_.contains(member.node) &&
         !trust.accepts(credential_of(member));
}

void Roster::add_admitted(const Records& unknown, const Keyring& keys, const Trust& trust) {
  for (const auto& [node, record] : unknown) {
    const Member& member = record->member;
    if (!keys.find(voucher_of(member)) || !has_capacity_for(member) ||
        forged_.contains(record->dot) || is_excluded(member, trust))
      continue;
    const bool is_founder = member.admitted_by.is_zero();
    if ((is_founder || verify_admission(member, cluster_)) && verify(member, cluster_))
      add(member);
    else
      forged_.insert(record->dot);
  }
}

// Callers are recognised by their link key: a second member with the same key would take over the
// links of the first.
bool Roster::has_capacity_for(const Member& member) const {
  return !members_.contains(member.node) && !link_keys_.contains(member.link_key) &&
         members_.size() < limits::known_members &&
         (joined_ < limits::members || departed_.contains(member.node));
}

void Roster::add(Member member) {
  member.state = state_of(member.node);
  joined_ += member.state == MemberState::joined;
  link_keys_.insert(member.link_key);
  members_.emplace(member.node, member);
}

void Roster::forget(const NodeId& node) {
  CHECK(node != self_);
  const auto member = members_.extract(node);
  if (!member) return;
  joined_ -= member.mapped().state == MemberState::joined;
  link_keys_.erase(member.mapped().link_key);
}

MemberState Roster::state_of(const NodeId& node) const {
  const auto departure = departed_.find(node);
  return departure == departed_.end() ? MemberState::joined : departure->second;
}

std::vector<Member> Roster::members() const {
  std::vector<Member> all{members_.at(self_)};
  for (const auto& [node, member] : members_)
    if (node != self_) all.push_back(member);
  all.insert(all.end(), unproven_.begin(), unproven_.end());
  return all;
}

// A hostile member can make keys and founders that do not name it, and may hold any permanent key.
// So every member is suspect, unless a chain of invitations that does not pass through `node` leads
// to it from the start of this node's own chain.
std::vector<Member> Roster::admitted_by(const NodeId& node, const Keyring& keys) const {
  std::map<NodeId, NodeId> inviter_of;
  std::multimap<NodeId, NodeId> guests_of;
  for (const auto& [id, member] : members_) {
    const ClusterKey* key = keys.find(member.admitted_by);
    if (!key || !members_.contains(key->issuer)) continue;
    inviter_of[id] = key->issuer;
    guests_of.emplace(key->issuer, id);
  }
  NodeId first = self_;
  while (const auto line = inviter_of.extract(first)) first = line.mapped();

  std::set<NodeId> cleared{node};
  for (std::vector<NodeId> next{first}; !next.empty();) {
    const NodeId inviter = next.back();
    next.pop_back();
    if (!cleared.insert(inviter).second) continue;
    for (auto [guest, end] = guests_of.equal_range(inviter); guest != end; ++guest)
      next.push_back(guest->second);
  }
  std::vector<Member> found = members();
  std::erase_if(found, [&](const Member& m) {
    return m.state != MemberState::joined || cleared.contains(m.node);
  });
  return found;
}

void Roster::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Roster");
  std::size_t joined = 0;
  for (const auto& [node, member] : members_) {
    joined += member.state == MemberState::joined;
    expect(link_keys_.contains(member.link_key), "each member's link key is listed", member.name);
  }
  expect(link_keys_.size() == members_.size(), "each listed link key belongs to one member");
  expect(joined_ == joined, "joined_ counts the members that have not departed");
  expect(members_.contains(self_), "this node is listed");
}

}  // namespace syncline
