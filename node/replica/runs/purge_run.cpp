#include "node/replica/runs/purge_run.h"

namespace syncline {

// For each wait, and for a member that makes no progress. Long enough for the loser of a conflict,
// which is deleted with a delay.
constexpr std::uint64_t kPurgeStallMs = 20'000;
// A hostile member could otherwise report progress for ever.
constexpr std::uint64_t kLongestPurgeMs = 3'600'000;
// The pauses after an answer that is not final, and after a query without an answer.
constexpr std::uint64_t kPurgePollMs = 100, kPurgeQueryTimeoutMs = 2'000;
// The replica gives up on a silent member much earlier, unless its own index cannot be written.
constexpr std::uint64_t kHistoryPageTimeoutMs = 300'000;
constexpr std::size_t kPurgeOrdersPerStep = 64;

PurgeRun::PurgeRun(Replica& replica, const Index& index, Host host, PurgeTarget target,
                   std::vector<NodeId> declined, bool is_confirmed, Now now)
    : replica_(replica),
      host_(std::move(host)),
      selection_(index, std::move(target)),
      waits_(replica, host_.wake),
      is_confirmed_(is_confirmed),
      entered_ms_(now.mono_ms) {
  waits_.add_versions(selection_.target().folder, selection_.target().path, std::move(declined));
}

void PurgeRun::enter(PurgePhase phase, Now now) {
  phase_ = phase;
  entered_ms_ = now.mono_ms;
}

bool PurgeRun::end(Error error) {
  error_ = std::move(error);
  phase_ = PurgePhase::over;
  waits_.end();
  return false;
}

// Each function of a phase returns true if there is more to do at once.
//
// That the members have each other's changes only matters for the answer. A wait that fails keeps
// the purge from being called complete, but not from being given.
bool PurgeRun::catch_up(Now now) {
  waits_.poll(now);
  if (!waits_.is_checked_here()) {
    if (now.mono_ms < entered_ms_ + kPurgeStallMs) return false;
    waits_.end();
  }
  if (!is_confirmed_) planned_at_ = replica_.timestamp(now);
  enter(PurgePhase::selecting, now);
  return true;
}

bool PurgeRun::select(Now now) {
  if (!selection_.read_index(now.wall_ms)) return true;
  if (page_ != 0) {
    const HistoryView* view = replica_.history_state(page_);
    if (view && !view->over && now.mono_ms < entered_ms_ + kHistoryPageTimeoutMs) return false;
    if (view && !view->over)
      return end({Error::Code::timed_out,
                  "nothing was erased, because the history cannot be read; see: syncline status"});
    page_ = 0;  // a page that the replica has forgotten is read again
    if (view && view->error) return end(*view->error);
    if (view) unsettled_.insert(view->absent.begin(), view->absent.end());
    if (view) selection_.take(*view);
  }
  if (const auto order = selection_.next_page()) {
    const auto page = replica_.start_history(*order, now);
    if (!page) return end(page.error());
    page_ = *page;
    entered_ms_ = now.mono_ms;
    host_.wake();
    return false;
  }
  if (const Status usable = selection_.check(); !usable) return end(usable.error());
  // The earlier names go first, because a repeated command cannot find them once the file is gone.
  for (const auto& [path, before] : selection_.earlier_names()) planned_.emplace_back(path, before);
  for (const std::string& path : selection_.paths()) planned_.emplace_back(path, std::nullopt);
  enter(PurgePhase::planned, now);
  return true;
}

bool PurgeRun::give_orders(Now now) {
  const FolderId folder = selection_.target().folder;
  host_.wake();
  for (std::size_t n = 0; n < kPurgeOrdersPerStep && orders_.size() < planned_.size(); ++n) {
    const auto& [path, written_before] = planned_[orders_.size()];
    const auto ordered = replica_.purge_history(folder, path, now, written_before, planned_at_);
    if (!ordered) return end(ordered.error());
    orders_.push_back({folder, path, *ordered});
  }
  if (orders_.size() < planned_.size()) return true;
  // Only the disks know ignored files. The pattern rides on the last order's query, because older
  // releases answer no other. Nobody expects a purge of everything to remove the caches.
  if (const std::string& pattern = selection_.target().pattern;
      !pattern.empty() && pattern != "*" && pattern != "/*") {
    if (orders_.empty()) orders_.push_back({folder, "", Hlc{}});
    orders_.back().pattern = pattern;
  }
  enter(PurgePhase::settling, now);
  return true;
}

// A member that lacks the deletion would answer that it has nothing, so none is asked too early.
bool PurgeRun::settle(Now now) {
  const bool is_settled = waits_.poll(now);
  if (!is_settled && now.mono_ms < entered_ms_ + kPurgeStallMs) return false;
  waits_.end();
  const std::set<NodeId> unconfirmed = waits_.unconfirmed();
  unsettled_.insert(unconfirmed.begin(), unconfirmed.end());
  if (!is_settled && !unconfirmed.empty()) {
    for (const NodeId& member : unconfirmed) witnesses_[member].confirmed = orders_.size();
    enter(PurgePhase::over, now);  // names only the members that have caused the timeout
    return false;
  }
  for (const NodeId& member : host_.members())
    witnesses_[member].deadline_ms = now.mono_ms + kPurgeStallMs;
  enter(PurgePhase::erasing, now);
  return true;
}

// True if the member has confirmed all orders, or only an administrator can change its answer.
bool PurgeRun::has_answered(const Witness& witness) const {
  using What = Remainder::What;
  const What what = witness.remainder ? witness.remainder->what : What::unfinished;
  return witness.confirmed == orders_.size() ||
         (what != What::unfinished && what != What::undeleted && what != What::unapplied);
}

void PurgeRun::on_answer(const NodeId& member, const PurgeAnswer& answer, Now now) {
  const auto found = witnesses_.find(member);
  if (phase_ != PurgePhase::erasing || found == witnesses_.end()) return;
  Witness& witness = found->second;
  if (has_answered(witness) || answer.ordered != orders_[witness.confirmed].ordered) return;
  if (witness.remainder != answer.remainder) witness.deadline_ms = now.mono_ms + kPurgeStallMs;
  witness.remainder = answer.remainder;
  witness.ask_ms = now.mono_ms + kPurgePollMs;
  if (answer.remainder.what != Remainder::What::nothing) return;
  // A release that does not repeat the pattern has not searched for it. That answer stays as a gap.
  if (answer.remainder.path != orders_[witness.confirmed].pattern) return;
  ++witness.confirmed;
  witness.remainder.reset();
  witness.ask_ms = 0;
}

// Returns when the next query is due.
std::uint64_t PurgeRun::ask_members(Now now) {
  std::uint64_t due_ms = UINT64_MAX;
  for (auto& [member, witness] : witnesses_) {
    if (!has_answered(witness) && now.mono_ms >= witness.ask_ms) {
      witness.ask_ms = now.mono_ms + kPurgeQueryTimeoutMs;
      witness.is_down = !host_.ask(member, orders_[witness.confirmed]);
    }
    if (!has_answered(witness) && !witness.is_down && now.mono_ms < witness.deadline_ms)
      due_ms = std::min(due_ms, witness.ask_ms);
  }
  if (due_ms == UINT64_MAX || now.mono_ms >= entered_ms_ + kLongestPurgeMs)
    enter(PurgePhase::over, now);
  return due_ms;
}

std::uint64_t PurgeRun::poll(Now now) {
  bool has_more = false;
  switch (phase_) {
    case PurgePhase::catching_up:
      has_more = catch_up(now);
      break;
    case PurgePhase::selecting:
      has_more = select(now);
      break;
    case PurgePhase::planned:
      if (!is_confirmed_) return UINT64_MAX;
      enter(PurgePhase::ordering, now);
      [[fallthrough]];
    case PurgePhase::ordering:
      has_more = give_orders(now);
      break;
    case PurgePhase::settling:
      has_more = settle(now);
      break;
    case PurgePhase::erasing:
      return ask_members(now);
    case PurgePhase::over:
      return UINT64_MAX;
  }
  return now.mono_ms + (has_more ? 0 : kPurgePollMs);
}

std::pair<std::uint64_t, std::uint64_t> PurgeRun::progress() const {
  if (phase_ == PurgePhase::selecting) return {selection_.examined(), 0};
  if (phase_ == PurgePhase::ordering) return {orders_.size(), planned_.size()};
  std::uint64_t confirmed = orders_.size(), erased = 0;
  for (const auto& [member, witness] : witnesses_) {
    if (!witness.is_down) confirmed = std::min<std::uint64_t>(confirmed, witness.confirmed);
    if (witness.remainder) erased = std::max(erased, witness.remainder->erased);
  }
  if (witnesses_.empty() || orders_.size() == 1) return {erased, 0};
  return {confirmed, orders_.size()};
}

std::vector<PurgeRun::Gap> PurgeRun::gaps() const {
  using Why = Gap::Why;
  std::vector<Gap> gaps;
  for (const auto& [member, witness] : witnesses_) {
    if (witness.is_down && !has_answered(witness))
      gaps.push_back({member, Why::down});
    else if (witness.remainder)
      gaps.push_back({member, Why::remainder, *witness.remainder});
    else if (witness.confirmed < orders_.size())
      gaps.push_back({member, Why::silent});
    else if (unsettled_.contains(member))
      gaps.push_back({member, Why::unsettled});
  }
  if (refusal().empty()) return gaps;
  const NodeId self = host_.members().front();
  std::erase_if(gaps,
                [&](const Gap& gap) { return gap.member == self && gap.why == Why::unsettled; });
  if (std::ranges::count(gaps, self, &Gap::member) == 0) gaps.push_back({self, Why::refused});
  return gaps;
}

}  // namespace syncline
