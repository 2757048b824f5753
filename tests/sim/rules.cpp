#include "tests/sim/rules.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <utility>

#include "protocol/check.h"
#include "protocol/rule.h"
#include "tests/sim/simulator.h"

namespace syncline::sim {
namespace {

constexpr rlim_t kEndlessCpuSeconds = 20;

// Returns the checkers' objections, one line each.
std::vector<std::string> objections_to(const Schedule& scenario) {
  std::vector<std::string> lines;
  for (const Violation& v : simulate(scenario).violations)
    lines.push_back(v.checker + ": " + v.text);
  return lines;
}

// Returns the `reaches` and `guards` lines that are not true of the run that `watch` has seen.
std::vector<std::string> false_claims(const Schedule& scenario, const RuleWatch& watch) {
  std::vector<std::string> wrong;
  for (const std::string& rule : scenario.reaches) {
    if (!watch.reached().contains(rule)) wrong.push_back("it does not reach the rule " + rule);
  }
  for (const std::string& rule : scenario.guards) {
    if (!watch.reached().contains(rule))
      wrong.push_back("it does not reach the rule " + rule);
    else if (!fails_without(scenario, rule))
      wrong.push_back("it passes without the rule " + rule);
  }
  return wrong;
}

}  // namespace

RuleWatch::RuleWatch(std::string off)
    : outer_(std::exchange(current_, this)), off_(std::move(off)) {
  rule_switch = is_on;
}

RuleWatch::~RuleWatch() {
  current_ = outer_;
  if (!outer_) rule_switch = nullptr;
}

bool RuleWatch::is_on(std::string_view rule) {
  current_->reached_.insert(rule);
  return rule != current_->off_;
}

bool fails_without(const Schedule& schedule, const std::string& rule) {
  std::fflush(stdout);
  const pid_t child = fork();
  CHECK(child >= 0);
  if (child == 0) {
    const rlimit cpu{kEndlessCpuSeconds, kEndlessCpuSeconds};
    const rlimit no_core_file{0, 0};
    setrlimit(RLIMIT_CPU, &cpu);
    setrlimit(RLIMIT_CORE, &no_core_file);
    const RuleWatch watch(rule);
    // An exception must not unwind into the parent's test.
    const auto passes = [&]() noexcept { return simulate(schedule).violations.empty(); };
    _exit(passes() ? 0 : 1);
  }
  int status = 0;
  const pid_t ended = waitpid(child, &status, 0);
  CHECK(ended == child);
  return status != 0;
}

std::vector<std::string> check_scenario(Schedule scenario) {
  const RuleWatch first;
  std::vector<std::string> wrong = objections_to(scenario);
  if (!wrong.empty()) return wrong;  // another seed would hide that bug
  wrong = false_claims(scenario, first);
  for (scenario.seed = 1; !wrong.empty() && scenario.seed <= kSpareSeeds; ++scenario.seed) {
    const RuleWatch watch;
    if (objections_to(scenario).empty() && false_claims(scenario, watch).empty()) return {};
  }
  return wrong;
}

void print_rules(const Schedule& schedule) {
  const RuleWatch watch;
  const bool passes = simulate(schedule).violations.empty();
  for (const std::string_view rule : watch.reached()) {
    const bool guards = passes && fails_without(schedule, std::string(rule));
    fmt::print("{} {}\n", guards ? "guards" : "reaches", rule);
  }
}

}  // namespace syncline::sim
