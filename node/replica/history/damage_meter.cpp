#include "node/replica/history/damage_meter.h"

namespace syncline::core {

constexpr std::uint64_t kSlotMs = 20'000;
constexpr std::uint64_t kBestOptimiser = 20;   // makes a file so many times smaller
constexpr std::uint64_t kEverydayShare = 100;  // a slot with less than 1/100 of the files

bool is_destructive(const Content& before, const Content& after) {
  if (!needs_bytes(before) || before.hash == after.hash) return false;
  return after.size >= before.size || after.size <= before.size / kBestOptimiser;
}

DamageMeter::Slot& DamageMeter::slot_at(std::uint64_t ms) {
  slots_.erase(slots_.begin(), slots_.lower_bound(ms - std::min(ms, kWindowMs)));
  slots_.erase(slots_.upper_bound(ms + kWindowMs), slots_.end());
  return slots_[ms / kSlotMs * kSlotMs];
}

void DamageMeter::add(std::uint64_t at_ms, std::uint64_t bytes, std::uint64_t folder_bytes) {
  Slot& slot = slot_at(at_ms);
  slot.period = {std::min(slot.period.first_ms, at_ms - 1), std::max(slot.period.last_ms, at_ms)};
  ++slot.files, slot.bytes += bytes;
  slot.folder_bytes = std::max(slot.folder_bytes, folder_bytes);
}

void DamageMeter::add_move(std::uint64_t at_ms, std::uint64_t bytes) {
  slot_at(at_ms).moved_bytes += bytes;
}

std::optional<MassChange> DamageMeter::judge(const HistoryPolicy& policy) const {
  Slot sum;
  for (const auto& [start, slot] : slots_) {
    sum.files += slot.files, sum.bytes += slot.bytes;
    sum.moved_bytes += slot.moved_bytes;
    sum.folder_bytes = std::max(sum.folder_bytes, slot.folder_bytes);
  }
  MassChange change{.period = sum.period,
                    .files = sum.files,
                    .bytes = sum.bytes - std::min(sum.bytes, sum.moved_bytes)};
  if (change.files < policy.brake_files ||
      change.bytes < sum.folder_bytes / 100 * policy.brake_percent)
    return std::nullopt;
  // Everyday changes before the burst are no part of it. The burst may begin late in a slot.
  const auto is_burst = [&](std::uint64_t start) {
    return slots_.contains(start) && slots_.at(start).files * kEverydayShare >= sum.files;
  };
  for (const auto& [start, slot] : slots_) {
    if (is_burst(start) || is_burst(start + kSlotMs))
      change.period.first_ms = std::min(change.period.first_ms, slot.period.first_ms);
    change.period.last_ms = std::max(change.period.last_ms, slot.period.last_ms);
  }
  return change;
}

}  // namespace syncline::core
