// The steps of Conditions::careful that take more than one moment, and the check of the disk.
#include "tests/sim/node.h"

namespace syncline::sim {

void Node::check_protection() {
  if (world_.conditions.careful == 0 || !world_.violations.empty()) return;
  std::string exposure = world_.protection.find_exposure(number_, tree());
  world_.stats.protected_files = world_.protection.checked();
  if (!exposure.empty()) world_.violation(Protection::kChecker, std::move(exposure));
}

void Node::erode(const Step& step) {
  // A node cannot keep a rule that is gone before it has been read (KNOWN.md).
  for (const auto& [path, shown] : tree()) {
    if (parent_path(path) != step.path || !is_rule_name(path)) continue;
    const auto entry = process_ ? index().get(1, path) : std::nullopt;
    if (!entry || !entry->disk) world_.protection.lift(step.path);
  }
  world_.protection.begin_erosion(number_, step.path);
  run_application(step);
  const Step removal{step.at_ms, number_, Verb::remove, step.path, "", 0};
  world_.queue.after(
      static_cast<std::uint64_t>(step.number) * 1000, [this, removal, process = processes_] {
        // A node that starts in between finds a directory that has just lost its rule.
        if (process != processes_ || !process_ || !process_->scanned || begins_anew())
          world_.protection.lift(removal.path);
        run_application(removal);
        world_.protection.end_erosion(number_, removal.path);
      });
}

// Like an administrator, it goes on only if the plan has no warning.
void Node::undelete(const std::string& path) {
  if (!linkable()) return;
  const HistoryOrder order{
      .what = HistoryOrder::What::undelete, .path = path, .dry_run = true, .targets = {{path}}};
  if (const auto run = replica().start_history(order, now())) confirm_plan(*run);
}

void Node::confirm_plan(std::uint64_t run) {
  feed(Tick{});
  later(10'000, [this, run] {
    const HistoryView* plan = replica().history_state(run);
    if (plan && !plan->over) return confirm_plan(run);
    if (!plan || plan->error || !plan->exposures.empty() || plan->failed > 0) return;
    HistoryOrder order = plan->order;
    order.dry_run = false;
    order.began = plan->began;
    order.stops_at_exposure = true;
    world_.stats.undeleted += plan->restored;
    if (replica().start_history(std::move(order), now())) feed(Tick{});
  });
}

}  // namespace syncline::sim
