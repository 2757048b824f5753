#pragma once
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <set>

#include "node/daemon/drivers/replica_driver.h"
#include "protocol/content_hash.h"
#include "protocol/control/recovery.h"
#include "protocol/text/text.h"

// Plan::token. To check a confirmation, make the plan again as of plan_began(), and compare the
// tokens. Loop thread.
namespace syncline {

inline constexpr std::uint64_t kPlanLifetimeMs = 3'600'000;

// Returns nullopt if the token is malformed, or has expired.
inline std::optional<Hlc> plan_began(const std::string& token,
                                     std::uint64_t lifetime_ms = kPlanLifetimeMs) {
  Hlc began;
  std::from_chars(token.data(), token.data() + token.size(), began.value, 16);
  return began.ms() + lifetime_ms > current_time().wall_ms ? std::optional(began) : std::nullopt;
}

inline Hlc plan_began_or_now(const std::string& token) {
  return plan_began(token).value_or(Hlc::at_ms(current_time().wall_ms));
}

// Gives the plan its token, and returns whether the request may carry it out. `facts` is any
// encoding of all that the plan would change.
inline bool is_confirmed(const auto& request, Hlc began, BytesView facts, Plan& plan) {
  plan.token = fmt::format("{:x}-{}", began.value, to_hex(HashKey(Key32{}).hash(facts)));
  if (request.plan.empty() || request.plan == plan.token) return !request.dry_run;
  plan.warnings.insert(
      plan.warnings.begin(),
      {kPlanChanged, "nothing was changed, because the plan that you confirmed is out of date"});
  return false;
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

}  // namespace syncline
