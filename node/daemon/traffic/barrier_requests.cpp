#include "node/daemon/traffic/barrier_requests.h"

#include <spdlog/spdlog.h>

namespace syncline {

constexpr std::chrono::seconds kBarrierLogPause{10};  // a visitor can cause any number of lines
constexpr std::chrono::seconds kRefusalShown{60};

void BarrierRequests::enter(const Visit& visit, BarrierAnswer answer) {
  if (driver_.replica().pass_without_barrier(visit, current_time())) {
    if (visit.kind == Visit::Kind::upload && !driver_.has_events()) driver_.post(Tick{});
    status_.waits.add(0);
    ++status_.current;
    return answer({});
  }
  // While the index cannot be written, the replica's effects are held back, and would pile up.
  if (!driver_.problem().empty() || waiting_.size() >= 2 * limits::barriers) {
    using Outcome = BarrierResult::Outcome;
    const BarrierResult result{
        visit.kind == Visit::Kind::upload ? Outcome::refused : Outcome::stale,
        "this server cannot write its index"};
    count(result);
    return answer(result);
  }
  const std::uint64_t id = driver_.replica().start_barrier(visit, current_time());
  waiting_[id] = {std::move(answer), Clock::now()};
  if (!driver_.has_events()) driver_.post(Tick{});  // carries out the request's effects
}

void BarrierRequests::on(BarrierOver& effect) {
  const auto request = waiting_.extract(effect.barrier);
  if (!request) return;
  const auto waited = (Clock::now() - request.mapped().since) / std::chrono::microseconds(1);
  status_.waits.add(static_cast<std::uint64_t>(waited));
  status_.waited_ms = status_.waits.sum_us / 1000;
  count(effect.result);
  request.mapped().answer(std::move(effect.result));
}

void BarrierRequests::count(const BarrierResult& result) {
  if (!result.delay.empty()) {
    ++status_.slow;
    status_.last_delay = result.delay;
  }
  switch (result.outcome) {
    case BarrierResult::Outcome::current:
      ++status_.current;
      return;
    case BarrierResult::Outcome::stale:
      ++status_.stale;
      status_.last_failure = result.reason;
      return log_failure("a request was answered with possibly stale files", result.reason,
                         stale_logged_at_);
    case BarrierResult::Outcome::refused:
      ++status_.refused;
      status_.last_failure = result.reason;
      last_refusal_ = result.reason;
      refused_at_ = Clock::now();
      return log_failure("an upload was refused with 503", result.reason, refusal_logged_at_);
    case BarrierResult::Outcome::ask_again:  // its second question counts
      return;
  }
}

void BarrierRequests::log_failure(const char* what, const std::string& reason,
                                  Clock::time_point& logged_at) {
  const bool is_due =
      logged_at == Clock::time_point{} || Clock::now() >= logged_at + kBarrierLogPause;
  if (is_due) logged_at = Clock::now();
  spdlog::log(is_due ? spdlog::level::warn : spdlog::level::debug, "{}: {}", what, reason);
}

std::string BarrierRequests::refusal_problem() const {
  if (last_refusal_.empty() || Clock::now() >= refused_at_ + kRefusalShown) return "";
  return "uploads were refused with 503 in the last minute: " + last_refusal_;
}

}  // namespace syncline
