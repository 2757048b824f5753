#include "tests/sim/rules.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <utility>

#include "protocol/check.h"
#include "protocol/rule.h"
#include "tests/sim/simulator.h"

namespace syncline::sim {
namespace {

constexpr rlim_t kEndlessCpuSeconds = 20;

void write_seed(const std::string& file, std::uint64_t seed) {
  std::string text;
  std::ifstream in(file);
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("nodes ")) text += fmt::format("seed {}\n", seed);
    if (!line.starts_with("seed ")) text += line + '\n';
  }
  std::ofstream(file) << text;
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

std::vector<std::string> check_scenario(const Schedule& scenario) {
  std::vector<std::string> wrong;
  const RuleWatch watch;
  for (const Violation& v : simulate(scenario).violations)
    wrong.push_back(v.checker + ": " + v.text);
  if (!wrong.empty()) return wrong;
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

void print_rules(const Schedule& schedule) {
  const RuleWatch watch;
  const bool passes = simulate(schedule).violations.empty();
  for (const std::string_view rule : watch.reached()) {
    const bool guards = passes && fails_without(schedule, std::string(rule));
    fmt::print("{} {}\n", guards ? "guards" : "reaches", rule);
  }
}

bool reseed(const std::string& file, Schedule scenario, std::uint64_t seeds) {
  const std::vector<std::string> wrong = check_scenario(scenario);
  if (wrong.empty()) return true;
  const bool passes = simulate(scenario).violations.empty();
  for (scenario.seed = 1; passes && scenario.seed <= seeds; ++scenario.seed) {
    if (!check_scenario(scenario).empty()) continue;
    write_seed(file, scenario.seed);
    fmt::print("{}: has seed {} now\n", file, scenario.seed);
    return true;
  }
  fmt::print("{}: {}\n", file, wrong.front());
  return false;
}

}  // namespace syncline::sim
