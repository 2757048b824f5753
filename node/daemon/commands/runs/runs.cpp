#include "node/daemon/commands/runs/runs.h"

#include "node/daemon/commands/runs/plan_token.h"

namespace syncline {

constexpr std::size_t kMaxCommandRuns = 32;

bool CommandRun::is_watched(Clock::duration within) const {
  return clients_ > 0 || Clock::now() < replied_ + within;
}

Async<bool> CommandRun::await_client(std::function<bool()> is_met) {
  awaits_client_ = true;
  const bool has_ended = co_await work_.until([&] { return has_expired_ || is_met(); },
                                              std::chrono::milliseconds(kPlanLifetimeMs));
  awaits_client_ = false;
  has_expired_ |= !has_ended;
  co_return !has_expired_;
}

Status Runs::start(const std::shared_ptr<CommandRun>& run) {
  if (runs_.size() >= kMaxCommandRuns) {
    const auto worth = [](const auto& entry) {
      const CommandRun& each = *entry.second;
      return std::pair(!each.awaits_client_ || each.clients_ > 0, !each.was_result_sent_);
    };
    const auto least = std::ranges::min_element(runs_, {}, worth);
    if (worth(*least).first) return fail(Error::Code::full, "too many requests; try again");
    least->second->has_expired_ = true;
    runs_.erase(least);
  }
  // IDs come from the clock, because a client may still ask for an ID from before a restart.
  run->id_ = last_id_ = std::max(last_id_ + 1, current_time().wall_ms);
  runs_[run->id_] = run;
  work_.keep(drive(run));
  return {};
}

Async<bool> Runs::drive(std::shared_ptr<CommandRun> run) {
  run->result_ = co_await run->carry_out();
  for (;;) {
    run->is_running_ = false;
    const bool is_asked_again = co_await run->await_client([&] { return run->is_running_; });
    if (!is_asked_again) co_return runs_.erase(run->id_) > 0;
    run->result_ = co_await run->check_again(run->result_);
  }
}

AsyncReply Runs::follow(std::shared_ptr<CommandRun> run, Status admitted,
                        std::optional<Clock::duration> timeout) {
  if (!admitted) co_return std::unexpected(admitted.error());
  run->is_running_ |= std::exchange(run->was_result_sent_, false);
  ++run->clients_;
  co_await work_.until([&] { return !run->is_running_ || run->has_news(); }, timeout);
  --run->clients_;
  run->replied_ = Clock::now();
  if (run->is_running_) co_return run->progress();
  run->was_result_sent_ = true;
  co_return run->result_;
}

}  // namespace syncline
