#include "node/replica/contents/conflict_budget.h"

namespace syncline::core {

void ConflictBudget::on_changed(const Conflict& conflict) {
  const Content& content = conflict.loser.content;
  if (!needs_bytes(content)) return;
  if (!conflict.resolved) used_ += Footprint::of_file(content.size);
  // Within the budget, the end of a loser's last conflict needs no recount.
  if (conflict.resolved && refused_from_ == 0 && !folder_.index.conflict_needs(content.hash) &&
      counted_.erase({content.size, content.hash}) > 0) {
    used_ -= Footprint::of_file(content.size);
    return;
  }
  stale_ = true;
}

void ConflictBudget::update(const Footprint& budget) {
  stale_ |= std::exchange(budget_, budget) != budget;
  if (!stale_ || folder_.now_ms() < due_ms_) return;
  counted_.clear();
  for (const Conflict& conflict : folder_.index.conflicts(folder_.id, false, SIZE_MAX)) {
    const Content& content = conflict.loser.content;
    if (table_.keeps(content.hash)) counted_.emplace(content.size, content.hash);
  }
  stale_ = false;
  due_ms_ = folder_.now_ms() + counted_.size();
  used_ = {};
  refused_from_ = 0;
  for (const auto& [size, content] : counted_) {
    used_ += Footprint::of_file(size);
    if (refused_from_ == 0 && !used_.fits(budget_)) refused_from_ = size;
  }
}

}  // namespace syncline::core
