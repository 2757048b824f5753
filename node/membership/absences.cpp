#include "node/membership/absences.h"

#include <algorithm>
#include <utility>

#include "protocol/codec.h"

namespace syncline {

constexpr std::uint8_t kAwayFormat = 1;
constexpr std::uint64_t kLinkTimeoutMs = 4'000;  // of silence, before a link is given up
constexpr std::uint64_t kLookupValidMs = 15'000;
constexpr std::uint64_t kReviewMs = 250;
// If only this node cannot reach a member, that member is alive, and deletes the AwayNote about
// itself. The note is written again only after this long, or the two would undo each other's writes
// without end.
constexpr std::uint64_t kRepeatNoteMs = 3'600'000;

std::string away_path(const NodeId& node) { return "away/" + to_hex(node); }

Bytes encode_away_note(const AwayNote& note) {
  Writer out;
  out.u8(kAwayFormat), out.u64(note.since_wall_ms), out.u8(note.is_own);
  return Bytes(out.data());
}

std::optional<AwayNote> decode_away_note(BytesView bytes) {
  Reader in(bytes);
  const bool is_known = in.u8() == kAwayFormat;
  const AwayNote note{in.u64(), in.u8() != 0};
  return is_known && in.ok() ? std::optional(note) : std::nullopt;
}

void Absences::update(std::span<const Member> members, const std::map<std::string, Bytes>& notes,
                      Now now) {
  std::map<NodeId, Watch> watches;
  for (const Member& member : members.subspan(1)) {
    if (!member.ephemeral || member.state != MemberState::joined) continue;
    const auto known = watches_.find(member.node);
    Watch watch = known == watches_.end() ? Watch{now.mono_ms} : known->second;
    const auto note = notes.find(away_path(member.node));
    watch.note = note == notes.end() ? std::nullopt : decode_away_note(note->second);
    watches.emplace(member.node, watch);
  }
  watches_ = std::move(watches);
  review_ms_ = 0;
}

bool Absences::on_link_up(const NodeId& node) {
  linked_.insert(node);
  const auto watch = watches_.find(node);
  if (watch == watches_.end()) return false;
  watch->second.next_note_ms = 0;
  return std::exchange(watch->second.absent, false);
}

void Absences::on_link_down(const NodeId& node, Now now) {
  const auto watch = watches_.find(node);
  if (linked_.erase(node) == 0 || watch == watches_.end()) return;
  watch->second.heard_ms = now.mono_ms - std::min(now.mono_ms, kLinkTimeoutMs);
  review_ms_ = 0;
}

void Absences::on_lookup(std::span<const std::string> addresses, Now now) {
  listed_ = {addresses.begin(), addresses.end()};
  listed_until_ms_ = now.mono_ms + kLookupValidMs;
  review_ms_ = 0;
}

bool Absences::is_absent(const NodeId& node) const {
  const auto watch = watches_.find(node);
  return watch != watches_.end() && watch->second.absent;
}

bool Absences::has_stopped(const NodeId& node) const {
  return is_absent(node) && watches_.at(node).note && watches_.at(node).note->is_own;
}

// Returns the members that DNS no longer lists. An answer that lacks this node's own address is
// ignored, because it must be outdated or about another farm. An address that a connected member
// uses has been reassigned, so it does not show that its former owner still exists.
std::set<NodeId> Absences::unlisted(std::span<const Member> members, Now now) const {
  const auto has_one_of = [](const Member& member, const std::set<std::string>& addresses) {
    return std::ranges::any_of(member.addresses, [&](auto& a) { return addresses.contains(a); });
  };
  std::set<NodeId> found;
  if (now.mono_ms >= listed_until_ms_ || !has_one_of(members.front(), listed_)) return found;
  std::set<std::string> unclaimed = listed_;
  for (const Member& member : members) {
    if (&member != &members.front() && !is_linked(member.node)) continue;
    for (const std::string& address : member.addresses) unclaimed.erase(address);
  }
  for (const Member& member : members) {
    if (!has_one_of(member, unclaimed)) found.insert(member.node);
  }
  return found;
}

// Returns the members to forget. Just after a start, this node may have an AwayNote about a member
// that has long returned, so each member first gets kUnlistedMs to connect.
std::vector<NodeId> Absences::overdue(Now now) const {
  std::vector<std::pair<std::uint64_t, NodeId>> by_age;
  for (const auto& [node, watch] : watches_) {
    if (watch.absent && watch.note && now.mono_ms >= watch.heard_ms + kUnlistedMs)
      by_age.emplace_back(watch.note->since_wall_ms, node);
  }
  std::ranges::sort(by_age);
  std::vector<NodeId> due;
  for (const auto& [since_ms, node] : by_age) {
    const bool is_old = since_ms <= now.wall_ms && now.wall_ms - since_ms >= kForgetMs;
    if (is_old || by_age.size() - due.size() > kMaxAbsent) due.push_back(node);
  }
  return due;
}

Absences::Verdicts Absences::review(std::span<const Member> members, Now now) {
  Verdicts verdicts;
  if (watches_.empty() || now.mono_ms < review_ms_) return verdicts;
  review_ms_ = now.mono_ms + kReviewMs;
  const std::set<NodeId> dropped = unlisted(members, now);
  for (auto& [node, watch] : watches_) {
    if (is_linked(node)) continue;
    const std::uint64_t limit_ms = dropped.contains(node) ? kUnlistedMs : kSilentMs;
    const bool is_silent = now.mono_ms >= watch.heard_ms + limit_ms;
    if ((watch.note || is_silent) && !std::exchange(watch.absent, true))
      verdicts.absent.push_back(node);
    if (watch.note || !is_silent || now.mono_ms < watch.next_note_ms) continue;
    watch.next_note_ms = now.mono_ms + kRepeatNoteMs;
    verdicts.to_note.push_back(node);
  }
  verdicts.to_forget = overdue(now);
  return verdicts;
}

}  // namespace syncline
