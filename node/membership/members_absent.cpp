// The part of Members that stops counting ephemeral members, and forgets members.
#include <fmt/format.h>

#include <algorithm>

#include "node/membership/members.h"
#include "protocol/member_traits.h"

namespace syncline {

// Former members stay in the list so that administrators see them, and so that one that connects
// again can be told that it was evicted.
constexpr std::size_t kMaxFormerMembers = 256;

void Members::on(const LinkUp& event, Now) {
  if (is_unaware(event.peer)) unaware_links_.insert(event.peer);
  if (!absences_.on_link_up(event.peer)) return;
  effects_.emplace_back(LogLine{false, name_of(event.peer) + " is back, and counts again"});
  tell_replica();
  effects_.emplace_back(Tick{});
}

void Members::on(const LinkDown& event, Now now) {
  unaware_links_.erase(event.peer);
  absences_.on_link_down(event.peer, now);
  review_absences(now);
}

void Members::on(const Discovered& event, Now now) {
  absences_.on_lookup(event.addresses, now);
  review_absences(now);
}

// The note reaches the peers before the link ends, so they stop counting this node at once.
void Members::on(const HandOver&, Now now) {
  is_handing_over_ = true;
  put(away_path(options_.self), encode_away_note({now.wall_ms, true}), now);
}

void Members::review_absences(Now now) {
  if (is_gone()) return;
  const Absences::Verdicts verdicts = absences_.review(members_, now);
  for (const NodeId& node : verdicts.to_note) {
    put(away_path(node), encode_away_note({now.wall_ms, false}), now);
    effects_.emplace_back(
        LogLine{true, name_of(node) + " is absent, and does not count until it reconnects"});
  }
  for (const NodeId& node : verdicts.to_forget) put(member_path(node), std::nullopt, now);
  if (verdicts.absent.empty()) return;
  tell_replica();
  effects_.emplace_back(Tick{});
}

void Members::tell_replica() {
  std::vector<NodeId> counted, absent, ephemeral, archives;
  for (const Member& m : members_) {
    if (m.state != MemberState::joined) continue;
    (is_absent(m.node) ? absent : counted).push_back(m.node);
    if (m.ephemeral) ephemeral.push_back(m.node);
    if (traits_of(m).archive) archives.push_back(m.node);
  }
  replica_->set_members(std::move(counted), std::move(absent), std::move(ephemeral),
                        std::move(archives));
  replica_->set_exclusion(
      is_left_out() ? fmt::format("the key {} was revoked; get a new one with `syncline key issue` "
                                  "on another server, and put it into the key file",
                                  key_name(voucher_of(self_)))
                    : "");
}

bool Members::is_record_deleted(const NodeId& node) const {
  const PathEntry* entry = index_->peek(kClusterFolder, member_path(node));
  return entry && entry->live && entry->live->content.kind == Kind::deleted;
}

// Forgets the members whose record was deleted. Persistent and connected members are kept, because
// any member can delete a record, and a hostile one could otherwise remove servers that way.
void Members::forget_deleted() {
  for (const Member& m : members_) {
    const bool may_go = m.ephemeral || m.state != MemberState::joined;
    if (m.node == options_.self || !may_go || absences_.is_linked(m.node) ||
        !is_record_deleted(m.node))
      continue;
    roster_.forget(m.node);
    report_forgotten(m.node);
  }
}

// Other members may have declared this node absent, or deleted its record. It is evidently running,
// so it undoes both. Also deletes the AwayNotes of forgotten members, and the oldest former
// members.
void Members::tidy_records(const std::map<std::string, Bytes>& notes, Now now) {
  if (is_gone()) return;
  if (listening_ && is_record_deleted(options_.self)) on(Listening(*listening_), now);
  for (const auto& [path, note] : notes) {
    const auto id = from_hex(std::string_view(path).substr(path.find('/') + 1));
    if (!id || id->size() != NodeId::size) continue;
    const NodeId node = NodeId::from(*id);
    if (node == options_.self ? !is_handing_over_ : is_record_deleted(node))
      put(path, std::nullopt, now);
  }
  std::vector<std::pair<Hlc, NodeId>> former;
  for (const Member& m : members_) {
    if (m.state == MemberState::joined) continue;
    const PathEntry* departure = index_->peek(kClusterFolder, departure_path(m.node));
    if (departure && departure->live) former.emplace_back(departure->live->hlc, m.node);
  }
  std::ranges::sort(former);
  for (std::size_t i = 0; i + kMaxFormerMembers < former.size(); ++i) {
    if (!is_record_deleted(former[i].second)) put(member_path(former[i].second), std::nullopt, now);
  }
}

}  // namespace syncline
