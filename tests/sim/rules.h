#pragma once
#include <set>
#include <string>
#include <vector>

#include "tests/sim/schedule.h"

namespace syncline::sim {

// While it lives, notes which rules of protocol/rule.h apply, and switches the rule `off` off. An
// inner watch replaces an outer one for its lifetime. One thread only.
class RuleWatch {
 public:
  explicit RuleWatch(std::string off = {});
  RuleWatch(const RuleWatch&) = delete;
  ~RuleWatch();

  const std::set<std::string_view>& reached() const { return reached_; }

 private:
  static bool is_on(std::string_view rule);

  static inline RuleWatch* current_ = nullptr;
  RuleWatch* const outer_;
  const std::string off_;
  std::set<std::string_view> reached_;
};

// Returns whether a checker objects to `schedule` while `rule` is switched off. Runs in a child
// process, whose crash or endless loop counts as an objection.
bool fails_without(const Schedule& schedule, const std::string& rule);

// A change of timing can make a saved schedule miss its race. It then tries the seeds up to this.
inline constexpr std::uint64_t kSpareSeeds = 200;

// Runs a saved scenario. Returns what is wrong, one line each: the checkers' objections to it with
// its own seed, or else its `reaches` and `guards` lines that are not true, if no spare seed makes
// them all true.
std::vector<std::string> check_scenario(Schedule scenario);

// Prints the `reaches` and `guards` lines that are true of `schedule`.
void print_rules(const Schedule& schedule);

}  // namespace syncline::sim
