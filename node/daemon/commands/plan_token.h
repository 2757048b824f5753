#pragma once
#include <fmt/format.h>

#include <charconv>
#include <optional>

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

}  // namespace syncline
