#include "node/daemon/commands/recent_deletions.h"

#include "node/replica/base/entries.h"
#include "node/replica/history/bursts.h"
#include "protocol/arrival.h"

namespace syncline {

constexpr std::size_t kRecentRowsOfASlice = 128;
// A web page repeats the search, so its time and memory must not grow with the history.
constexpr std::size_t kMaxRecentRowsExamined = 200'000;

bool is_gone_from(const Index& index, const Record& version) {
  if (version.content.kind == Kind::deleted) return false;
  const auto entry = index.get(version.folder, version.path);
  return !entry || !entry->live || !same_data(entry->live->content, version.content);
}

std::vector<DirectoryRemoval> removals_among(const Index& index,
                                             const std::vector<HistoryRow>& versions) {
  if (versions.empty()) return {};
  const Record& newest = versions.front().record;
  bool is_back = core::exists(index.get(newest.folder, newest.path).value_or(PathEntry{}));
  std::uint64_t next_ms = UINT64_MAX;  // when the following past version was made
  std::vector<DirectoryRemoval> removals;
  for (const HistoryRow& row : versions) {
    if (row.record.content.kind == Kind::deleted) continue;
    if (row.record.content.kind == Kind::directory && row.replaced_by == Kind::deleted) {
      const std::uint64_t latest_ms =
          std::clamp(next_ms, row.until_ms, row.until_ms + core::Bursts::kPauseMs - 1);
      removals.push_back({row, is_back ? latest_ms : UINT64_MAX});
    }
    is_back = true;
    next_ms = row.from_ms;
  }
  return removals;
}

RecentDeletions::RecentDeletions(Index& index, FolderId folder, const std::string& pattern,
                                 std::uint64_t since_ms, std::uint64_t now_ms)
    : index_(index),
      folder_(folder),
      pattern_(pattern == "*" ? std::nullopt : std::optional(IgnoreRules::parse("- " + pattern))),
      since_ms_(since_ms),
      now_ms_(now_ms),
      end_ms_(Hlc::kMaxMs) {}  // the retention clock may be ahead

// The table can only be read forwards. So this goes back in spans of time, whose length it adapts
// until their rows fit a slice.
std::vector<HistoryRow> RecentDeletions::next_rows(const HistoryTable& table) {
  const std::uint64_t begin_ms = end_ms_ - std::min(end_ms_, span_ms_);
  auto rows = table.oldest(after_.empty() ? age_position(begin_ms) : after_, kRecentRowsOfASlice);
  std::erase_if(rows, [this](const HistoryRow& row) { return row.stored_ms >= end_ms_; });
  if (rows.size() < kRecentRowsOfASlice) {
    if (after_.empty() && rows.size() < kRecentRowsOfASlice / 2) span_ms_ *= 2;
    after_.clear();
    end_ms_ = begin_ms;
  } else if (span_ms_ == 1) {
    after_ = age_position(rows.back());
  } else {
    span_ms_ /= 2;
    rows.clear();
  }
  std::ranges::stable_sort(rows, std::greater{}, &HistoryRow::until_ms);
  return rows;
}

bool RecentDeletions::step() {
  const HistoryTable table(index_, folder_);
  const std::vector<HistoryRow> rows = next_rows(table);
  examined_ += rows.size();
  if (!rows.empty()) reached_ms_ = rows.front().until_ms;
  for (const HistoryRow& row : rows) {
    take(table, row);
    // Only now, or a short-lived file would pass for the target of its own rename.
    rename_targets_.add(row.record.content, row.record.dot.actor, row.from_ms);
  }
  return is_done();
}

// A full list still has to count the rest of its directories' files.
bool RecentDeletions::is_done() const {
  if (end_ms_ == 0 || examined_ >= kMaxRecentRowsExamined) return true;
  return found_.size() == kMaxListed && std::ranges::all_of(removals_, [this](const auto& each) {
           return reached_ms_ + core::Bursts::kPauseMs <= each.second.first_ms;
         });
}

bool RecentDeletions::matches(const std::string& path, bool is_directory) const {
  return !pattern_ || pattern_->ignores(path, is_directory);
}

// Empty files and symlinks have no contents by which to find their new names. So they count as
// renamed if other files of their directory were.
void RecentDeletions::take(const HistoryTable& table, const HistoryRow& row) {
  const Record& file = row.record;
  if (row.replaced_by != Kind::deleted || file.content.kind == Kind::directory ||
      row.until_ms < since_ms_ || !matches(file.path, false) || !is_gone_from(index_, file))
    return;
  const bool is_renamed = rename_targets_.was_renamed(row, index_, now_ms_);
  Removal* removal = known_removal_of(row);
  if (!removal && found_.size() < kMaxListed) removal = begin_removal(table, row);
  if (removal) {
    removal->first_ms = std::min(removal->first_ms, row.until_ms);
    removal->has_renames |= is_renamed;
  }
  const bool has_renames = removal && removal->has_renames;
  if (!is_renamed && (!has_renames || needs_bytes(file.content))) return count(row, removal);
  const auto listed = removal ? found_.find(removal->key) : found_.end();
  if (listed != found_.end() && listed->second.bytes == 0) found_.erase(listed);
}

// A directory with one file is listed as that file, because sites remove their empty directories.
void RecentDeletions::count(const HistoryRow& file, const Removal* removal) {
  const std::uint64_t bytes = file.record.content.size;
  const auto listed = removal ? found_.find(removal->key) : found_.end();
  if (listed != found_.end())
    listed->second = {removal->directory, listed->second.files + 1, listed->second.bytes + bytes};
  else if (found_.size() < kMaxListed)
    found_[removal ? removal->key : next_key_++] = {file, 1, bytes};
}

// As for `syncline restore`, a file that was deleted before a pause does not belong to the removal.
RecentDeletions::Removal* RecentDeletions::known_removal_of(const HistoryRow& file) {
  for (auto above = parent_path(file.record.path); !above.empty(); above = parent_path(above)) {
    const auto found = removals_.find(std::string(above));
    if (found != removals_.end() && file.until_ms <= found->second.latest_ms &&
        file.until_ms + core::Bursts::kPauseMs > found->second.first_ms)
      return &found->second;
  }
  return nullptr;
}

// Finds the highest directory that was deleted with the file, even if an upload has made it again.
RecentDeletions::Removal* RecentDeletions::begin_removal(const HistoryTable& table,
                                                         const HistoryRow& file) {
  constexpr std::size_t kDirectoryRowsSearched = 16;
  std::optional<DirectoryRemoval> highest;
  for (auto above = parent_path(file.record.path); !above.empty(); above = parent_path(above)) {
    if (!matches(std::string(above), true)) continue;
    for (const DirectoryRemoval& removal :
         removals_among(index_, table.list(above, false, "", kDirectoryRowsSearched))) {
      if (file.until_ms <= removal.latest_ms &&
          file.until_ms + core::Bursts::kPauseMs > removal.directory.until_ms)
        highest = removal;
    }
  }
  if (!highest) return nullptr;
  Removal& removal = removals_[highest->directory.record.path];
  removal = {*highest, file.until_ms, next_key_++};
  return &removal;
}

std::vector<RecentDeletions::Deletion> RecentDeletions::result() const {
  std::vector<Deletion> deletions;
  for (const auto& [key, deletion] : found_) deletions.push_back(deletion);
  std::ranges::stable_sort(deletions, std::greater{},
                           [](const Deletion& each) { return each.version.until_ms; });
  return deletions;
}

}  // namespace syncline
