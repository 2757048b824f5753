#pragma once
#include <fmt/format.h>

#include "cli/setup/lb/check.h"

// Private to cli/setup/lb/: what the parts of judge() share. No function does IO.
namespace syncline::lb_check {

using enum LbDiagnostic::Grade;
using Diagnostics = std::vector<LbDiagnostic>;

// "web1 4, web2 8".
inline std::string counts_text(const std::map<std::string, std::size_t>& counts) {
  std::string out;
  for (const auto& [name, n] : counts)
    out += fmt::format("{}{} {}", out.empty() ? "" : ", ", name, n);
  return out;
}

inline std::string status_text(int status) {
  return status < 0 ? "no answer" : fmt::format("status {}", status);
}

// "status 404: 12, no answer: 1".
inline std::string statuses_text(const std::map<int, std::size_t>& counts) {
  std::map<std::string, std::size_t> named;
  for (const auto& [status, n] : counts) named[status_text(status) + ":"] = n;
  return counts_text(named);
}

// Whether a status says that nothing behind the balancer has answered.
inline bool is_outage(int status) { return status < 0 || (status >= 502 && status <= 504); }

// Judges which servers the balancer uses, and whether it obeys a drain. Needs options.member.
void judge_rotation(const LbCheckOptions& options, const LbRotation& seen, LbStage up_to,
                    Diagnostics& out);

// Whether it is certain that the balancer does not use the member, although that is ready.
bool skips_member(const LbCheckOptions& options, const LbRotation& seen);

// Whether the member has ready peers, and nothing shows that the check has reached two servers.
bool may_miss_servers(const LbCheckOptions& options, const LbObservation& seen);

}  // namespace syncline::lb_check
