#include "node/daemon/commands/recovery/recoveries.h"

#include "node/daemon/commands/runs/plan_token.h"

namespace syncline {

constexpr std::chrono::seconds kNextRecoveryRequestTimeout{30};
constexpr std::size_t kMaxRecoveries = 16;

Result<std::uint64_t> Recoveries::start(const RewindRequest& asked) {
  const auto is_running = [](const auto& each) { return !each.second.recovery->is_over(); };
  if (std::ranges::count_if(entries_, is_running) >= std::ptrdiff_t{kMaxRecoveries})
    return fail(Error::Code::full, "too many requests; try again");
  const RewindRequest request = planner_.interpret(asked);
  auto pinned = planner_.pin(request);
  if (!pinned) return std::unexpected(pinned.error());
  // IDs come from the clock, because a client may still ask for an ID from before a restart.
  last_run_ = std::max(last_run_ + 1, current_time().wall_ms);
  entries_[last_run_].recovery = std::make_unique<Recovery>(context_, request, *std::move(pinned));
  return last_run_;
}

void Recoveries::rewind(const RewindRequest& request, ControlAnswer answer) {
  const auto run = request.run != 0 ? request.run : start(request);
  if (!run) return answer(std::unexpected(run.error()));
  const auto found = entries_.find(*run);
  if (found == entries_.end() || found->second.is_abandoned)
    return answer(fail(Error::Code::io, "Syncline no longer knows this request; see its log"));
  Entry& entry = found->second;
  if (entry.answer) entry.answer(fail(Error::Code::busy, "another client has taken this run over"));
  entry.answer = std::move(answer);
  entry.deadline = Clock::now() + std::chrono::milliseconds(request.timeout_ms);
  context_.driver.post(Tick{});
}

// Returns false once the entry is no longer needed.
bool Recoveries::serve(std::uint64_t run, Entry& entry) {
  Recovery& recovery = *entry.recovery;
  recovery.poll();
  const bool is_due = Clock::now() >= entry.deadline;
  if (!entry.answer) {
    // A run whose lines nobody fetches must still end, or it would keep its place for ever.
    if (is_due && recovery.has_lines()) entry.is_abandoned = recovery.take_reply().has_value();
    return !(is_due && recovery.is_over());
  }
  if (!is_due && !recovery.is_over() && !recovery.has_lines()) return true;
  auto reply = recovery.take_reply();
  if (reply) reply->run = run;
  const ControlAnswer answer = std::exchange(entry.answer, {});
  answer(reply ? Result<ControlReply>(*std::move(reply)) : std::unexpected(reply.error()));
  entry.deadline = Clock::now() + kNextRecoveryRequestTimeout;
  return !recovery.is_over();
}

void Recoveries::poll() {
  for (auto at = entries_.begin(); at != entries_.end();)
    at = serve(at->first, at->second) ? std::next(at) : entries_.erase(at);
  approvals_.remove_if([this](Approval& approval) {
    const auto verdict = approval.wait->poll();
    if (!verdict) return false;
    approval.reply.verdict = *verdict;
    context_.driver.post(Tick{});  // the answer follows the next commit
    context_.driver.defer([answer = approval.answer, reply = approval.reply] { answer(reply); });
    return true;
  });
}

void Recoveries::approve(const ApproveRequest& request, ControlAnswer answer) {
  const auto alarm = planner_.find_alarm(request.folder, request.server, false);
  if (!alarm) return answer(std::unexpected(alarm.error()));
  Replica& replica = context_.driver.replica();
  const Members& members = context_.members;
  const MassChange& change = alarm->change;
  ApproveReply reply{.archives = members.other_archives(),
                     .folder = context_.folders.name_of(alarm->folder),
                     .server = members.name_of(change.writer),
                     .since = {change.period.first_ms},
                     .files = change.files};
  auto wait = std::make_unique<DecisionWait>(context_.driver, members, context_.links);
  reply.verdict.servers = wait->unconfirmed();
  for (const ServerState& server : reply.verdict.servers) reply.absent.push_back(server.name);
  const std::string facts = fmt::format("{} {} {} {}", alarm->folder, to_hex(change.writer),
                                        change.period.first_ms, change.files);
  const Now now = current_time();
  const auto began = plan_began(request.plan, now.wall_ms);
  const bool is_stale =
      !request.plan.empty() && (!began || plan_token(*began, facts) != request.plan);
  reply.dry_run = request.dry_run || is_stale;
  if (is_stale) reply.plan.warnings.push_back(plan_changed_warning());
  if (reply.dry_run) {
    reply.plan.token = plan_token(Hlc::at_ms(now.wall_ms), facts);
    return answer(std::move(reply));
  }
  if (const Status approved = replica.approve(alarm->folder, change.writer, now); !approved)
    return answer(std::unexpected(approved.error()));
  wait->add(alarm->folder);
  approvals_.push_back({std::move(wait), std::move(reply), std::move(answer)});
  context_.driver.post(Tick{});
}

}  // namespace syncline
