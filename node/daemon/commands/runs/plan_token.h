#pragma once
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <set>

#include "protocol/content_hash.h"
#include "protocol/control/recovery.h"
#include "protocol/hlc.h"
#include "protocol/text/text.h"

// Plan::token. To check a confirmation, make the plan again as of plan_began(), and compare the
// tokens. Thread-safe.
namespace syncline {

// `facts` is any encoding of all that the plan would change.
inline std::string plan_token(Hlc began, BytesView facts) {
  return fmt::format("{:x}-{}", began.value, to_hex(HashKey(Key32{}).hash(facts)));
}

// Returns nullopt if the token is malformed, or over an hour old.
inline std::optional<Hlc> plan_began(const std::string& token, std::uint64_t now_ms) {
  constexpr std::uint64_t kLifetimeMs = 3'600'000;
  Hlc began;
  std::from_chars(token.data(), token.data() + token.size(), began.value, 16);
  return began.ms() + kLifetimeMs > now_ms ? std::optional(began) : std::nullopt;
}

inline PlanWarning plan_changed_warning() {
  return {kPlanChanged, "nothing was changed, because the plan that you confirmed is out of date"};
}

// Makes the warnings fit a reply, and says how many are left out. The first warning of each code is
// kept, so that many of one kind cannot hide another.
inline void cut_warnings(Plan& plan) {
  std::vector<PlanWarning>& warnings = plan.warnings;
  if (warnings.size() <= Plan::kMaxWarnings) return;
  std::vector<PlanWarning> firsts, others;
  std::set<std::string> codes;
  for (PlanWarning& each : warnings)
    (codes.insert(each.code).second ? firsts : others).push_back(std::move(each));
  const std::size_t left_out = warnings.size() - (Plan::kMaxWarnings - 1);
  warnings = std::move(firsts);
  std::ranges::move(others, std::back_inserter(warnings));
  warnings.resize(Plan::kMaxWarnings - 1);
  warnings.push_back(
      {"more_warnings", fmt::format("and {} more warnings of these kinds; to see them, name fewer "
                                    "paths at a time",
                                    left_out)});
}

// Makes the advice fit a reply, and says how much is left out.
inline void cut_advice(RecoveryVerdict& verdict) {
  if (verdict.advice.size() <= RecoveryVerdict::kMaxAdvice) return;
  const std::size_t left_out = verdict.advice.size() - (RecoveryVerdict::kMaxAdvice - 1);
  verdict.advice.resize(RecoveryVerdict::kMaxAdvice - 1);
  verdict.advice.push_back(fmt::format(
      "and {} more lines of advice; to see them, follow these and run this command again",
      left_out));
}

}  // namespace syncline
