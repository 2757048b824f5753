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

// Runs a saved scenario. Returns what is wrong, one line each: the checkers' objections, or else
// each `reaches` and `guards` line that is not true.
std::vector<std::string> check_scenario(const Schedule& scenario);

// Prints the `reaches` and `guards` lines that are true of `schedule`.
void print_rules(const Schedule& schedule);

// After a change of timing a scenario may miss its rule. Writes the first of `seeds` seeds with
// which all its lines are true into `file`, and prints it. Returns false if there is none, or if a
// checker objects to the scenario as it is: another seed would hide that bug.
bool reseed(const std::string& file, Schedule scenario, std::uint64_t seeds);

}  // namespace syncline::sim
