#include "node/replica/peers/clock_guard.h"

#include <fmt/format.h>

#include "protocol/rule.h"
#include "protocol/text/text.h"

namespace syncline::core {

constexpr auto kToleranceMs = static_cast<std::int64_t>(limits::clock_ahead_ms);
// A larger change means that the clock was set, and has not just drifted.
constexpr std::int64_t kClockStepMs = 10'000;
constexpr std::uint64_t kNtpGraceMs = 120'000;
constexpr std::ptrdiff_t kPeersToOutvote = 2;

std::int64_t ClockGuard::offset_ms(std::uint64_t wall_ms) const {
  return static_cast<std::int64_t>(std::min(wall_ms, Hlc::kMaxMs) - env_.now.mono_ms);
}

// Returns how far the peer's wall clock is ahead of ours.
std::int64_t ClockGuard::lead_ms(const Peer& peer) const {
  return peer.clock.offset_ms - offset_ms(env_.now.wall_ms);
}

std::string_view ClockGuard::problem() const {
  if (votes_against_ < kPeersToOutvote) return {};
  return "this server's clock is more than a minute ahead of all connected servers; synchronize "
         "the clocks with chrony or ntpd";
}

bool ClockGuard::refuses(const ActorId& actor, std::uint64_t grace_ms) const {
  const auto until = refused_until_ms_.find(actor);
  return until != refused_until_ms_.end() && env_.now.mono_ms < until->second + grace_ms;
}

bool ClockGuard::refuses_any() const {
  return std::ranges::any_of(refused_until_ms_, [&](const auto& r) { return refuses(r.first); });
}

void ClockGuard::on_hello(Peer& peer, const Hello& hello, bool first) {
  peer.clock.offset_ms = offset_ms(hello.wall_ms);
  ledger_.clock.observe(Hlc::at_ms(0, hello.epoch));
  // A difference that appears in a later Hello means that the peer's clock was set. That is no
  // evidence against our clock.
  if (!first) return;
  peer.clock.far_behind = lead_ms(peer) < -kToleranceMs;
  judge_own_clock();
  begin_epoch_if_ahead();
}

// True if the peer may vote against our clock. An ephemeral node (one whose disk is discarded with
// it, as in a container) counts only peers that have had a complete copy of the files, so that new
// servers with wrong clocks cannot stop the last server that has the files.
bool ClockGuard::may_vote(const Peer& peer) const {
  return peer.greeted && (!env_.options.ephemeral || peer.role.fully_synced);
}

// Counts the votes against our clock. Only connected peers vote, because a peer that has gone may
// itself have had the wrong clock.
void ClockGuard::judge_own_clock() {
  const auto agrees = [](const Peer& peer) { return peer.greeted && !peer.clock.far_behind; };
  const auto votes_against = [this](const auto& link) { return may_vote(link.second); };
  const bool was_outvoted = !problem().empty();
  votes_against_ = peers_.any(agrees) ? 0 : std::ranges::count_if(peers_, votes_against);
  if (!was_outvoted && !problem().empty()) env_.warn(std::string(problem()));
}

bool ClockGuard::is_behind_all() const {
  const auto agrees = [this](const Peer& peer) {
    return peer.greeted && lead_ms(peer) <= kToleranceMs;
  };
  const auto votes_against = [this](const auto& link) { return may_vote(link.second); };
  return !peers_.any(agrees) && std::ranges::count_if(peers_, votes_against) >= kPeersToOutvote;
}

bool ClockGuard::is_outvoted(const Peer& peer) const {
  return peer.greeted && lead_ms(peer) > kToleranceMs && peers_.any([this](const Peer& other) {
    return other.greeted && std::abs(lead_ms(other)) <= kToleranceMs;
  });
}

// Updates `disagreement_`. The text stays the same until a clock is set, so that it is logged and
// reported only once.
void ClockGuard::compare_clocks() {
  const auto differing = std::ranges::find_if(peers_, [this](const auto& link) {
    return link.second.greeted && std::abs(lead_ms(link.second)) > kToleranceMs;
  });
  if (differing == peers_.end()) return disagreement_.clear();
  const Peer& peer = differing->second;
  const std::int64_t lead = lead_ms(peer);
  if (!disagreement_.empty() && shown_lead_.first == peer.node &&
      std::abs(lead - shown_lead_.second) <= kClockStepMs)
    return;
  shown_lead_ = {peer.node, lead};
  disagreement_ = fmt::format(
      "two clocks differ by {} s: {} is {} {}; the server that is behind cannot accept the other's "
      "changes until you correct the wrong clock with chrony or ntpd",
      (std::abs(lead) + 500) / 1000, peer.name, lead > 0 ? "ahead of" : "behind",
      env_.options.name);
  env_.warn(disagreement_);
}

void ClockGuard::on_refusal(const Peer& peer, const ClockRefusal& refusal) {
  if (refusal.actor != env_.options.actor || !disagreement_.empty()) return;
  problems_.report("",
                   fmt::format("{} refuses this server's changes, because they are dated {} s in "
                               "its future; synchronize the clocks with chrony or ntpd",
                               peer.name, refusal.ahead_ms / 1000),
                   ProblemKind::wrong_clock);
}

// One record from the far future would advance every logical clock in the cluster. A record of a
// past epoch is harmless, because it advances no clock and loses to every new write. So it is
// accepted if the sender's own clock is not ahead.
bool ClockGuard::admit(const Peer& peer, const Entries& entries) {
  const bool sound = lead_ms(peer) <= kToleranceMs;
  for (const Entries::Item& item : entries.items) {
    const auto* record = std::get_if<Record>(&item.entry);
    const Hlc time = record ? record->hlc : std::get<Conflict>(item.entry).loser.hlc;
    if (!ledger_.clock.is_far_future(time) || (sound && time.epoch() < ledger_.clock.epoch()))
      continue;
    const std::uint64_t ahead_ms = time.ms() - env_.now.wall_ms;
    refused_until_ms_[entries.actor] = env_.now.mono_ms + kRefusalMs;
    if (disagreement_.empty())
      problems_.report("",
                       fmt::format("changes from {} are refused, because they are dated {} s in "
                                   "the future; synchronize the clocks with chrony or ntpd",
                                   peer.name, ahead_ms / 1000),
                       ProblemKind::wrong_clock);
    env_.send(peer.node, Lane::control, ClockRefusal{entries.actor, ahead_ms});
    return false;
  }
  if (!entries.items.empty()) refused_until_ms_.erase(entries.actor);
  return true;
}

bool ClockGuard::tick() {
  begin_epoch_if_ahead();
  if (!redating_.empty()) redate_slice();
  // Our clock or those of the peers may have been corrected since they connected. Without this
  // check, the node would go on distrusting its clock.
  if (RULE(clock_ahead_of_all_is_rechecked, is_disputed())) {
    for (auto& [node, peer] : peers_) peer.clock.far_behind &= lead_ms(peer) < -kToleranceMs;
    judge_own_clock();
  }
  compare_clocks();
  const bool new_epoch = std::exchange(told_epoch_, ledger_.clock.epoch()) != ledger_.clock.epoch();
  if (new_epoch) refused_until_ms_.clear();
  const std::int64_t offset = offset_ms(env_.now.wall_ms);
  const bool stepped = told_offset_ms_ && std::abs(offset - *told_offset_ms_) > kClockStepMs;
  if (stepped || !told_offset_ms_) told_offset_ms_ = offset;
  return stepped || new_epoch;
}

// Begins a new epoch if the logical clock is far ahead of every known wall clock, so that new
// versions get the right time again. A majority must confirm our wall clock first, because to a
// node whose clock is years behind, every correct record seems to come from the future.
void ClockGuard::begin_epoch_if_ahead() {
  LogicalClock& clock = ledger_.clock;
  if (!clock.is_far_future(clock.last()) || clock.epoch() == Hlc::kMaxEpoch) return;
  std::size_t agreeing = 1;
  VersionVector published;
  for (const auto& [node, peer] : peers_) {
    if (!peer.greeted) continue;
    if (lead_ms(peer) > kToleranceMs) return;
    agreeing += lead_ms(peer) >= -kToleranceMs;
    published.merge(peer.vector);
  }
  if (agreeing < 2 || agreeing * 2 <= ledger_.members.ids().size()) return;
  // Machines that boot together may agree on a wrong time until NTP has set their clocks. So do not
  // trust a mere majority just after the start.
  if (!peers_.all_members_linked() && env_.now.mono_ms < env_.started_ms + kNtpGraceMs) return;
  env_.warn("a wrong clock had dated changes in the future; new changes get the right time again");
  clock.observe(Hlc::at_ms(env_.now.wall_ms, static_cast<std::uint8_t>(clock.epoch() + 1)));
  for (const auto& [actor, seq] : env_.index.vector().entries()) {
    if (ledger_.members.is_own({actor, seq})) redating_[actor] = published.get(actor);
  }
}

// Replaces one batch of our future-dated versions that no peer has accepted by versions with the
// current time.
void ClockGuard::redate_slice() {
  auto& [actor, after] = *redating_.begin();
  const auto slice = env_.index.log(actor, after, kPageEntries, kBatchBytes);
  if (slice.empty()) return void(redating_.erase(redating_.begin()));
  after = slice.back().seq;
  for (const LogEntry& logged : slice) {
    const Record* old = std::get_if<Record>(&logged.item);
    if (!old || old->folder == kClusterFolder || old->hlc.epoch() == ledger_.clock.epoch() ||
        !ledger_.clock.is_far_future(old->hlc))
      continue;
    PathEntry entry = ledger_.get(old->folder, old->path);
    if (entry.held != Held::no || entry.live->dot != old->dot) continue;
    Draft draft(*old);
    if (!entry.behind()) draft.on_disk = disk_state(entry);
    ledger_.write(std::move(draft), std::move(entry));
  }
}

}  // namespace syncline::core
