#include "node/replica/history/damage_meter.h"

#include <algorithm>

namespace syncline::core {

constexpr std::uint64_t kSlotMs = 20'000;
constexpr std::uint64_t kPauseMs = 1'000;
constexpr std::uint64_t kMaxStreakMs = 10'000;  // a busy site never pauses
constexpr std::uint64_t kBestOptimiser = 20;    // makes a file so many times smaller
constexpr std::uint64_t kEverydayShare = 100;   // a slot with less than 1/100 of the files
constexpr std::size_t kMaxUnpaired = 250'000;   // of 64 bytes each

bool is_destructive(const Content& before, const Content& after) {
  if (!needs_bytes(before) || before.hash == after.hash) return false;
  return after.size >= before.size || after.size <= before.size / kBestOptimiser;
}

DamageMeter::Slot& DamageMeter::slot_at(std::uint64_t ms) {
  slots_.erase(slots_.begin(), slots_.lower_bound(ms - std::min(ms, kWindowMs)));
  slots_.erase(slots_.upper_bound(ms + kWindowMs), slots_.end());
  return slots_[ms / kSlotMs * kSlotMs];
}

// Removes one such file, and returns the slot that had it, or null.
DamageMeter::Slot* DamageMeter::take(Files Slot::*files, const Content& content) {
  for (auto& [start, slot] : slots_) {
    if ((slot.*files).extract(std::pair(content.hash, content.size))) return &slot;
  }
  return nullptr;
}

bool DamageMeter::has_room() const {
  std::size_t unpaired = 0;
  for (const auto& [start, slot] : slots_) unpaired += slot.losses.size() + slot.copies.size();
  return unpaired < kMaxUnpaired;
}

bool DamageMeter::has_forgotten_copies() const {
  return std::ranges::any_of(slots_, [](const auto& each) { return each.second.forgot_copies; });
}

void DamageMeter::note_change(std::uint64_t at_ms) {
  if (at_ms > streak_.last_ms + kPauseMs || at_ms + kPauseMs < streak_.first_ms)
    streak_ = {at_ms, at_ms};
  streak_ = {std::clamp(streak_.first_ms, at_ms - std::min(at_ms - 1, kMaxStreakMs), at_ms),
             std::max(streak_.last_ms, at_ms)};
}

void DamageMeter::add(std::uint64_t at_ms, const Content& content, std::uint64_t folder_bytes) {
  Slot& slot = slot_at(at_ms);
  note_change(at_ms);
  slot.period = {std::min(slot.period.first_ms, streak_.first_ms - 1),
                 std::max(slot.period.last_ms, at_ms)};
  ++slot.files;
  // Hard links cost nothing, and must not make the damage look like a small share.
  for (const auto& [start, each] : slots_)
    folder_bytes -= std::min(folder_bytes, each.copied_bytes);
  slot.folder_bytes = std::max(slot.folder_bytes, folder_bytes);
  if (Slot* copied = take(&Slot::copies, content)) {
    copied->copied_bytes -= content.size;
  } else {
    slot.bytes += content.size;
    if (has_room()) slot.losses.emplace(content.hash, content.size);
  }
}

void DamageMeter::add_copy(std::uint64_t at_ms, const Content& content) {
  Slot& slot = slot_at(at_ms);
  if (Slot* lost = take(&Slot::losses, content)) {
    lost->bytes -= content.size;
  } else if (has_room()) {
    slot.copies.emplace(content.hash, content.size);
    slot.copied_bytes += content.size;
  } else {
    slot.forgot_copies = true;
  }
}

std::optional<MassChange> DamageMeter::judge(const HistoryPolicy& policy) const {
  Slot sum;
  for (const auto& [start, slot] : slots_) {
    sum.files += slot.files, sum.bytes += slot.bytes;
    sum.folder_bytes = std::max(sum.folder_bytes, slot.folder_bytes);
  }
  MassChange change{.period = sum.period, .files = sum.files, .bytes = sum.bytes};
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
