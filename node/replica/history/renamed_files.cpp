#include "node/replica/history/renamed_files.h"

#include <ranges>

#include "node/replica/base/access_rules.h"
#include "protocol/former_directory.h"

namespace syncline::core {

RenamedFiles::RenamedFiles(const FolderScope& folder, const Peers& peers, Survey::Ask ask,
                           std::uint64_t since_ms, std::uint64_t timeout_ms, bool awaits_all)
    : survey(folder, peers, {.folder = folder.id, .subtree = true, .period = {since_ms, kNever}},
             std::move(ask), timeout_ms, awaits_all),
      folder_(folder) {
  survey.live = Survey::Live::none;
}

// A directory that was renamed has the same rules as before, under other paths.
bool RenamedFiles::Protection::exceeds(const Protection& other) const {
  const auto is_known = [&](const Hash128& content) {
    return !content.is_zero() && std::ranges::contains(other.rules | std::views::join, content);
  };
  const auto is_new = [&](const auto& rule) { return std::ranges::none_of(rule, is_known); };
  return (is_closed && !other.is_closed) || std::ranges::any_of(rules, is_new);
}

const RenamedFiles::Protection& RenamedFiles::protection_of(std::string_view directory) {
  if (const auto known = protections_.find(directory); known != protections_.end())
    return known->second;
  Protection protection;
  for (auto above = directory; !above.empty(); above = parent_path(above)) {
    const auto content = folder_.peek(above).live.and_then(last_directory);
    protection.is_closed |= content && (content->mode & 0001) == 0;
    find_rule_in(folder_.index, folder_.id, above, [&](const std::string& rule) {
      if (const auto& live = folder_.peek(rule).live)
        protection.rules.push_back({live->content.hash, live->base});
      return false;
    });
  }
  return protections_.emplace(directory, std::move(protection)).first->second;
}

bool RenamedFiles::read_some() {
  constexpr std::size_t kMaxTargets = 500'000;  // about 70 MB
  for (std::size_t n = 0; n < kPageEntries && !is_read_; ++n) {
    if (!survey.fill()) {
      has_more_ = survey.has_local_work();
      return false;
    }
    const auto version = survey.next();
    is_read_ = !version || targets_.size() == kMaxTargets;
    if (is_read_ || !needs_bytes(version->record.content)) continue;
    const Record& file = version->record;
    Place place{&protection_of(parent_path(file.path))};
    if (version->replaced_by == Kind::deleted) place.deleted_on = version->replaced_on;
    targets_.add(file.content, file.dot.actor, version->from_ms, version->until_ms, place);
  }
  has_more_ = true;
  return is_read_;
}

// Follows the file from one rename to the next.
bool RenamedFiles::has_gained_protection(const PastVersion& deleted) {
  constexpr int kRenamesFollowed = 8;
  const auto place_of = [this](const std::string& path) {
    return Place{&protection_of(parent_path(path))};
  };
  targets_.add_live_copies(deleted.record, folder_.index, folder_.env.now.wall_ms, place_of);
  const Protection& original = *place_of(deleted.record.path).protection;
  std::optional<ActorId> deleted_on = deleted.replaced_on;
  std::uint64_t deleted_ms = deleted.until_ms;
  for (int renames = 0; renames < kRenamesFollowed && deleted_on; ++renames) {
    const std::uint64_t ms = deleted_ms;
    const auto nearby =
        targets_.written_near(deleted.record.content, *std::exchange(deleted_on, {}), ms);
    for (const auto& target : nearby | std::views::take(RenameTargets::kCopiesSearched)) {
      if (target.until_ms <= ms) continue;
      if (target.note.protection->exceeds(original)) return true;
      if (!target.note.deleted_on) continue;
      deleted_on = target.note.deleted_on;
      deleted_ms = target.until_ms;
    }
  }
  return false;
}

bool RenamedFiles::contains(const PastVersion& deleted) {
  return needs_bytes(deleted.record.content) &&
         (live_.was_renamed(deleted, folder_.index, folder_.env.now.wall_ms) ||
          has_gained_protection(deleted));
}

}  // namespace syncline::core
