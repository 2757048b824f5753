#include "node/replica/mass_change/damage_meter.h"

#include <algorithm>

#include "protocol/rule.h"

namespace syncline::core {

constexpr std::uint64_t kSlotMs = 20'000;
// An image optimiser is assumed to shrink a file by less than this factor.
constexpr std::uint64_t kBestOptimiser = 20;
// Limits the entries of Slot::losses and Slot::copies in all slots, and separately those of
// Slot::possible_copies. An entry takes 64 bytes.
constexpr std::size_t kMaxUnpaired = 250'000;
// Further paths are not remembered, so each repeated change of them counts again.
constexpr std::size_t kMaxPathsInSlot = 4'096;

DamageMeter::Slot& DamageMeter::slot_at(std::uint64_t ms) {
  slots_.erase(slots_.begin(), slots_.lower_bound(ms - std::min(ms, kWindowMs)));
  slots_.erase(slots_.upper_bound(ms + kWindowMs), slots_.end());
  timeline_.keep_only({ms - std::min(ms, kWindowMs), ms + kWindowMs});
  return slots_[ms / kSlotMs * kSlotMs];
}

// Removes one file with these contents from the set `files` of any slot. Returns that slot, or
// null.
DamageMeter::Slot* DamageMeter::take(Files Slot::* files, const Content& content) {
  for (auto& [start, slot] : slots_) {
    if ((slot.*files).extract(std::pair(content.hash, content.size))) return &slot;
  }
  return nullptr;
}

bool DamageMeter::take_possible_copy(const Hash128& content) {
  for (auto& [start, slot] : slots_) {
    const auto found = slot.possible_copies.lower_bound({content, 0});
    if (found == slot.possible_copies.end() || found->first != content) continue;
    slot.possible_copies.erase(found);
    return true;
  }
  return false;
}

bool DamageMeter::has_capacity() const {
  std::size_t unpaired = 0;
  for (const auto& [start, slot] : slots_) unpaired += slot.losses.size() + slot.copies.size();
  return unpaired < kMaxUnpaired;
}

bool DamageMeter::has_counted(std::size_t path_hash) const {
  return std::ranges::any_of(
      slots_, [&](const auto& entry) { return entry.second.paths.contains(path_hash); });
}

// A rewrite that makes a file moderately smaller is probably the work of an image optimiser, and
// does not count as damage. Nor do changes of symbolic links and empty files. They still enter the
// timeline, so that the start of a mass change is traced back through them to the previous pause.
void DamageMeter::add(std::uint64_t at_ms, const Record& replaced, const Content& after,
                      std::uint64_t folder_bytes) {
  const Content& before = replaced.content;
  Slot& slot = slot_at(at_ms);
  const std::size_t path_hash = std::hash<std::string>{}(replaced.path);
  // A file is no copy of itself, or the deletion of a fresh import would go unnoticed.
  for (auto& [start, each] : slots_) each.possible_copies.erase(std::pair(before.hash, path_hash));
  const bool is_optimised = after.size < before.size && after.size > before.size / kBestOptimiser;
  if (!needs_bytes(before) || is_optimised) return timeline_.add(at_ms, 0, 0);
  if (has_counted(path_hash)) return timeline_.add(at_ms, 0, 0);
  if (slot.paths.size() < kMaxPathsInSlot) slot.paths.insert(path_hash);
  timeline_.add(at_ms, 1, before.size);
  ++slot.files;
  slot.folder_bytes = std::max(slot.folder_bytes, folder_bytes);
  if (take(&Slot::copies, before)) return;
  if (RULE(unapplied_file_can_be_renamed, take_possible_copy(before.hash))) return;
  slot.bytes += before.size;
  if (has_capacity()) slot.losses.emplace(before.hash, before.size);
}

bool DamageMeter::add_file(std::uint64_t at_ms, const Record& file, IsCopy is_copy) {
  const Content& content = file.content;
  Slot& slot = slot_at(at_ms);
  Slot* const lost = take(&Slot::losses, content);
  if (lost) {
    lost->bytes -= content.size;
  } else if (is_copy == IsCopy::yes && has_capacity()) {
    slot.copies.emplace(content.hash, content.size);
  } else if (is_copy == IsCopy::unknown) {
    std::size_t remembered = 0;
    for (const auto& [start, each] : slots_) remembered += each.possible_copies.size();
    if (remembered < kMaxUnpaired)
      slot.possible_copies.emplace(content.hash, std::hash<std::string>{}(file.path));
  }
  return lost != nullptr;
}

std::optional<MassChange> DamageMeter::judge(const HistoryPolicy& policy,
                                             const Footprint& quota) const {
  Slot sum;
  for (const auto& [start, slot] : slots_) {
    sum.files += slot.files;
    sum.bytes += slot.bytes;
    sum.folder_bytes = std::max(sum.folder_bytes, slot.folder_bytes);
  }
  const bool is_much =
      sum.files >= policy.mass_change_files || (sum.files > 1 && sum.bytes > quota.bytes / 2);
  if (!is_much || sum.bytes < sum.folder_bytes / 100 * policy.mass_change_percent)
    return std::nullopt;
  // The window also contains everyday changes from before the attack, which are few or small. To
  // leave them out, report the period of the burst that has two thirds of the damage.
  const auto most_of = [](std::uint64_t all) { return all - all / 3; };
  return MassChange{
      {}, timeline_.burst(most_of(sum.files), most_of(sum.bytes)), sum.files, sum.bytes, true};
}

}  // namespace syncline::core
