#include "node/membership/roster.h"

#include <algorithm>
#include <cassert>

#include "protocol/limits.h"

namespace syncline {
namespace {

// Returns `known` with the fields that a member may change about itself.
Member with_own_changes(const Member& known, const Member& changed) {
  Member member = known;
  member.name = changed.name;
  member.addresses = changed.addresses;
  member.http = changed.http;
  member.extensions = changed.extensions;
  return check(member) ? member : known;
}

}  // namespace

Roster::Roster(const ClusterId& cluster, const NodeId& self, std::span<const Member> trusted)
    : cluster_(cluster), self_(self) {
  for (const Member& member : trusted)
    if (member.state != MemberState::joined) departed_[member.node] = member.state;
  const auto own = std::ranges::find(trusted, self, &Member::node);
  assert(own != trusted.end());
  add(*own);
  for (const Member& member : trusted)
    if (has_room_for(member)) add(member);
}

std::size_t Roster::update(std::span<const MemberRecord> records,
                           std::span<const Departure> departures) {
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
      known->second = with_own_changes(known->second, record.member);
  }
  add_own_inviters(unknown);
  add_admitted(unknown);
  std::erase_if(unknown, [this](const auto& record) { return members_.contains(record.first); });

  unproven_.clear();
  for (const auto& [node, record] : unknown) {
    if (members_.size() + unproven_.size() >= limits::known_members) break;
    if (departed_.contains(node) && has_room_for(record->member))
      unproven_.emplace_back(record->member).state = state_of(node);
  }
  return unknown.size() - unproven_.size();
}

// Nobody has signed for the founder, and the home directory lists no former members. The line from
// this node's inviter up to the founder connects this node with all other admissions.
void Roster::add_own_inviters(const Records& unknown) {
  std::set<NodeId> visited;
  for (NodeId node = self_; visited.insert(node).second; node = members_.at(node).admitted_by) {
    if (members_.contains(node)) continue;
    const auto record = unknown.find(node);
    if (record == unknown.end() || !add_verified(*record->second, false)) return;
  }
}

void Roster::add_admitted(const Records& unknown) {
  std::map<NodeId, std::vector<const MemberRecord*>> by_inviter;
  for (const auto& [node, record] : unknown)
    by_inviter[record->member.admitted_by].push_back(record);
  std::vector<NodeId> inviters;
  for (const auto& [node, member] : members_) inviters.push_back(node);
  for (std::size_t i = 0; i < inviters.size(); ++i) {
    for (const MemberRecord* record : by_inviter[inviters[i]])
      if (add_verified(*record, true)) inviters.push_back(record->member.node);
  }
}

bool Roster::add_verified(const MemberRecord& record, bool needs_admission) {
  const Member& member = record.member;
  if (!has_room_for(member) || forged_.contains(record.dot)) return false;
  if (needs_admission && member.admission.is_zero()) return false;
  if ((needs_admission && !verify_admission(member, cluster_)) || !verify(member, cluster_)) {
    forged_.insert(record.dot);
    return false;
  }
  add(member);
  return true;
}

// Callers are recognised by their link key: a second member with the same key would take over the
// links of the first.
bool Roster::has_room_for(const Member& member) const {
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

std::vector<Member> Roster::admitted_by(const NodeId& node) const {
  std::map<NodeId, std::vector<Member>> by_inviter;
  for (const Member& member : members())
    if (member.node != node) by_inviter[member.admitted_by].push_back(member);
  std::vector<Member> found = by_inviter[node];
  for (std::size_t i = 0; i < found.size(); ++i) {
    const std::vector<Member>& next = by_inviter[found[i].node];
    found.insert(found.end(), next.begin(), next.end());
  }
  std::erase_if(found, [](const Member& member) { return member.state != MemberState::joined; });
  return found;
}

}  // namespace syncline
