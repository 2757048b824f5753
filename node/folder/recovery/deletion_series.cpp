#include "node/folder/recovery/deletion_series.h"

#include <algorithm>

namespace syncline {

constexpr std::uint64_t kPausePerDeletionMs = 10'000, kLongestDeletionPauseMs = 600'000;
constexpr std::uint64_t kUndoCandidateGapMs = 1'000;
constexpr std::size_t kMaxUndoCandidates = 600;

void DeletionSeries::add(std::uint64_t written_ms, std::uint64_t deleted_ms) {
  if (deleted_ms > ends_ms_) *this = {};
  const std::uint64_t earned_ms = std::max(ends_ms_, deleted_ms) + kPausePerDeletionMs;
  ends_ms_ = std::max(ends_ms_, std::min(earned_ms, deleted_ms + kLongestDeletionPauseMs));

  const std::uint64_t before_ms = std::max<std::uint64_t>(deleted_ms, 1) - 1;
  if (candidates_.empty() || before_ms >= candidates_.back().ms + kUndoCandidateGapMs)
    candidates_.push_back({before_ms});
  if (candidates_.size() > kMaxUndoCandidates) candidates_.pop_front();
  // Deletions are not published in the order in which they happened, so one that has no candidate
  // shortly before it moves the next candidate back.
  const auto next = std::ranges::upper_bound(candidates_, before_ms, {}, &Undo::ms);
  if (next != candidates_.end() &&
      (next == candidates_.begin() || before_ms >= std::prev(next)->ms + kUndoCandidateGapMs))
    next->ms = before_ms;
  for (Undo& candidate : candidates_)
    candidate.files += written_ms <= candidate.ms && candidate.ms <= before_ms;
}

void DeletionSeries::prolong(std::uint64_t now_ms) {
  if (now_ms <= ends_ms_) ends_ms_ = now_ms + kLongestDeletionPauseMs;
}

std::optional<DeletionSeries::Undo> DeletionSeries::undo(std::uint64_t now_ms) const {
  if (now_ms > ends_ms_) return std::nullopt;
  std::optional<Undo> best;
  for (const Undo& candidate : candidates_) {
    if (candidate.files >= (best ? best->files : 1)) best = candidate;
  }
  return best;
}

}  // namespace syncline
