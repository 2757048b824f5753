#include "tests/sim/invariant_checker.h"

#include <fmt/format.h>

namespace syncline::sim {

// A check visits all work in progress, so checking each step of a burst would take quadratic time.
// A node therefore skips one step for every so many conditions that its last check has evaluated.
constexpr std::size_t kConditionsPerStep = 100;

void InvariantChecker::after_step(const Replica& replica) {
  if (steps_to_skip_ > 0) {
    --steps_to_skip_;
    return;
  }
  InvariantReport report;
  replica.check_invariants(report);
  steps_to_skip_ = report.checked / kConditionsPerStep;
  judge(report);
}

void InvariantChecker::after_step(const Members& members) {
  InvariantReport report;
  members.check_invariants(report);
  judge(report);
}

void InvariantChecker::after_step(const ChangeDetector& detector) {
  InvariantReport report;
  detector.check_invariants(report);
  judge(report);
}

void InvariantChecker::judge(const InvariantReport& report) {
  std::string lines;
  for (const BrokenInvariant& broken : report.broken) {
    const std::string checker = fmt::format("invariants of {}", broken.class_name);
    std::string text = fmt::format("{} has broken \"{}\"", name_, broken.statement);
    if (!broken.subject.empty()) text += " at " + broken.subject;
    lines += fmt::format("{}: {}\n", checker, text);
    world_.violation(checker, std::move(text));
  }
  if (!report.broken.empty()) throw RunAborted(lines, world_.take_outcome());
}

}  // namespace syncline::sim
