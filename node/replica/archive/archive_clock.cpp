#include "node/replica/archive/archive_clock.h"

#include "protocol/arrival.h"

namespace syncline::core {

constexpr std::chrono::seconds kMaxDeliveryDelay{1};
constexpr auto kShortestFreeze = 3 * kIdleTick;
constexpr std::chrono::minutes kSaveTouch{1};
constexpr std::size_t kMaxAbsences = 64;

ArchiveClock::ArchiveClock(FolderScope& folder, const Peers& peers)
    : folder_(folder), peers_(peers), key_("archive/in touch/" + std::to_string(folder.id)) {
  const Bytes saved = folder.env.load(key_);
  Reader in(saved);
  saved_ms_ = in_touch_ms_ = in.varint();
  while (in.ok() && in.left() > 0) absences_.push_back({in.varint(), in.varint()});
}

void ArchiveClock::save() {
  if (std::exchange(saved_ms_, in_touch_ms_) == in_touch_ms_) return;
  Writer out;
  out.varint(in_touch_ms_);
  for (const Period& absence : absences_) {
    out.varint(absence.first_ms);
    out.varint(absence.last_ms);
  }
  folder_.env.save(key_, out.data());
}

void ArchiveClock::tick() {
  if (!folder_.env.options.archive) return;
  if (!peers_.any_member_linked() || peers_.is_catching_up()) {
    is_away_ = true;
    return save();
  }
  const Period since_last{in_touch_ms_, folder_.env.now.wall_ms};
  in_touch_ms_ = since_last.last_ms;
  const bool was_away = std::exchange(is_away_, false) ||
                        since_last.last_ms > since_last.first_ms + to_ms(kShortestFreeze);
  if (was_away) absences_.push_back(since_last);
  if (absences_.size() > kMaxAbsences) absences_.pop_front();
  if (was_away || in_touch_ms_ >= saved_ms_ + to_ms(kSaveTouch)) save();
}

std::uint64_t ArchiveClock::date_of(const Record& change) const {
  const std::uint64_t now_ms = std::min(folder_.env.now.wall_ms, Hlc::kMaxMs);
  const std::uint64_t claimed_ms = arrival_ms(change, now_ms);
  const bool is_backdated =
      folder_.env.options.archive && claimed_ms + to_ms(kMaxDeliveryDelay) < in_touch_ms_;
  return is_backdated ? std::max(claimed_ms, now_ms) : claimed_ms;
}

void ArchiveClock::clamp_lifetime(PastVersion& version) const {
  if (!folder_.env.options.archive) return;
  version.until_ms = std::min(version.until_ms, folder_.env.now.wall_ms);
  const auto has_its_end = [&](const Period& absence) { return absence.has_replaced(version); };
  const auto absence = std::ranges::find_if(absences_, has_its_end);
  const std::uint64_t earliest_ms = absence == absences_.end() ? in_touch_ms_ : absence->first_ms;
  version.from_ms = std::min(std::max(version.from_ms, earliest_ms), version.until_ms);
}

}  // namespace syncline::core
