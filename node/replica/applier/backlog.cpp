#include "node/replica/applier/backlog.h"

namespace syncline::core {

constexpr std::size_t kBacklogSlice = 256, kSlicesPerTick = 8;
constexpr std::uint64_t kBusyPauseMs = 10, kIdlePauseMs = 200;  // between two passes

Backlog::Backlog(FolderScope& folder, const Budget& budget)
    : folder_(folder), budget_(budget), active_(folder.counts().pending > 0) {
  if (active_) overloaded_ms_ = folder.now_ms();
}

void Backlog::defer(bool is_large) {
  active_ = pass_.incomplete = true;
  if (is_large) return;
  pass_.overloaded = true;
  if (!overloaded_ms_) overloaded_ms_ = folder_.now_ms();
}

bool Backlog::defer_deletion() {
  if (!overloaded_ms_ || pass_.deletes) return false;
  active_ = pass_.skipped_deletions = true;
  return true;
}

std::optional<std::uint64_t> Backlog::overloaded_since_ms() const {
  if (!overloaded_ms_) return std::nullopt;
  return std::max(*overloaded_ms_, folder_.env.started_ms);
}

void Backlog::tick(const std::function<bool(const std::string&)>& take) {
  if (folder_.now_ms() < next_tick_ms()) return;
  const std::size_t tasks_before = budget_.tasks;
  for (std::size_t slices = 0;; ++slices) {
    if (slices == kSlicesPerTick || budget_.tasks >= Budget::kMaxTasks * 3 / 4) return;
    const auto slice = folder_.index.pending(folder_.id, pass_.cursor, kBacklogSlice);
    for (const std::string& path : slice) {
      if (!take(path)) pass_.incomplete = true;
    }
    if (slice.size() < kBacklogSlice) break;
    pass_.cursor = slice.back();
  }
  if (!pass_.overloaded) overloaded_ms_.reset();
  const bool deletes = pass_.skipped_deletions && !pass_.overloaded;
  active_ = pass_.incomplete || deletes;
  pass_ = {.deletes = deletes};
  due_ms_ =
      folder_.now_ms() + (budget_.tasks > tasks_before || deletes ? kBusyPauseMs : kIdlePauseMs);
}

}  // namespace syncline::core
