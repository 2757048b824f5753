#include "node/replica/contents/conflict_budget.h"

namespace syncline::core {

void ConflictBudget::on_changed(const Conflict& conflict) {
  if (!needs_bytes(conflict.loser.content)) return;
  if (!conflict.resolved) used_ += Footprint::of_file(conflict.loser.content.size);
  stale_ = true;
}

void ConflictBudget::update(const Footprint& budget) {
  stale_ |= std::exchange(budget_, budget) != budget;
  if (!stale_ || folder_.now_ms() < due_ms_) return;
  std::set<std::pair<std::uint64_t, Hash128>> losers;  // the smallest first
  for (const Conflict& conflict : folder_.index.conflicts(folder_.id, false, SIZE_MAX)) {
    const Content& content = conflict.loser.content;
    if (table_.keeps(content.hash)) losers.emplace(content.size, content.hash);
  }
  stale_ = false;
  due_ms_ = folder_.now_ms() + losers.size();
  used_ = {};
  refused_from_ = 0;
  for (const auto& [size, content] : losers) {
    used_ += Footprint::of_file(size);
    if (refused_from_ == 0 && !used_.fits(budget_)) refused_from_ = size;
  }
}

}  // namespace syncline::core
