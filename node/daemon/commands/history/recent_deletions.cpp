#include "node/daemon/commands/history/recent_deletions.h"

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

RecentDeletions::RecentDeletions(Index& index, FolderId folder, Filter matches,
                                 std::uint64_t since_ms, std::uint64_t now_ms)
    : index_(index),
      folder_(folder),
      matches_(std::move(matches)),
      since_ms_(since_ms),
      now_ms_(now_ms),
      end_ms_(Hlc::kMaxMs),  // the retention clock may be ahead
      removals_{core::Bursts::kLongestRemovalMs} {}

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
  const std::vector<HistoryRow> rows = next_rows(HistoryTable(index_, folder_));
  examined_ += rows.size();
  if (!rows.empty()) reached_ms_ = rows.front().until_ms;
  for (const HistoryRow& row : rows) {
    take(row);
    // Only now, or a short-lived file would pass for the target of its own rename.
    rename_targets_.add(row.record.content, row.record.dot.actor, row.from_ms);
  }
  if (!is_done()) return false;
  for (auto& [path, removal] : removals_.by_path) reject_burst(removal);
  return true;
}

// A full list still has to count the rest of its directories' files.
bool RecentDeletions::is_done() const {
  if (end_ms_ == 0 || examined_ >= kMaxRecentRowsExamined) return true;
  return found_.size() >= kMaxListed &&
         std::ranges::none_of(removals_.by_path, [this](const auto& each) {
           return removals_.reaches(each.second.directory, each.second.first_ms, reached_ms_);
         });
}

// As for `syncline restore`, a removal has its last burst, and the large ones shortly before that.
void RecentDeletions::take(const HistoryRow& row) {
  const Record& record = row.record;
  if (row.replaced_by != Kind::deleted || record.content.kind == Kind::directory ||
      row.until_ms < since_ms_ || !matches_(record.path, false) || !is_gone_from(index_, record))
    return;
  const File file{row, rename_targets_.was_renamed(row, index_, now_ms_)};
  Removal* removal = removal_of(file, removals_);
  if (!removal) {
    if (found_.size() < kMaxListed) count(file, nullptr);
    return;
  }
  if (file.until_ms + core::Bursts::kPauseMs <= removal->first_ms) reject_burst(*removal);
  removal->first_ms = std::min(removal->first_ms, file.until_ms);
  removal->undecided.push_back(file);
  const bool is_large = removal->undecided.size() >= core::Bursts::kFewestFiles;
  if (!removal->has_burst && !is_large) return;
  if (!removal->has_burst && removal->has_renames) return reject_burst(*removal);
  removal->has_burst = true;
  for (const File& each : std::exchange(removal->undecided, {})) count(each, removal);
}

void RecentDeletions::reject_burst(Removal& removal) {
  removal.has_burst = false;
  for (const File& file : std::exchange(removal.undecided, {})) {
    Removal* own = removal_of(file, small_removals_);
    if (own) own->first_ms = std::min(own->first_ms, file.until_ms);
    count(file, own);
  }
}

// Empty files and symlinks have no contents by which to find their new names. So they count as
// renamed if other files of their directory were. A directory with one file is listed as that file,
// because sites remove their empty directories.
void RecentDeletions::count(const File& file, Removal* removal) {
  const std::uint64_t bytes = file.record.content.size;
  if (removal && !removal->paths.insert(std::hash<std::string>{}(file.record.path)).second) return;
  if (removal) removal->has_renames |= file.is_renamed;
  const auto listed = removal ? found_.find(removal->key) : found_.end();
  if (file.is_renamed || (removal && removal->has_renames && !needs_bytes(file.record.content))) {
    if (listed != found_.end() && listed->second.bytes == 0) found_.erase(listed);
  } else if (listed != found_.end()) {
    listed->second = {removal->directory, listed->second.files + 1, listed->second.bytes + bytes};
  } else {
    found_[removal ? removal->key : next_key_++] = {file, 1, bytes};
  }
}

bool RecentDeletions::Removals::reaches(const PastVersion& directory, std::uint64_t first_ms,
                                        std::uint64_t ms) const {
  return ms + core::Bursts::kPauseMs > first_ms || ms + reach_ms >= directory.until_ms;
}

// A new removal is that of the highest directory, even if an upload has made that one again.
RecentDeletions::Removal* RecentDeletions::removal_of(const File& file, Removals& removals) {
  constexpr std::size_t kDirectoryRowsSearched = 16;
  const auto fits = [&](const DirectoryRemoval& removal, std::uint64_t first_ms) {
    return file.until_ms <= removal.latest_ms &&
           removals.reaches(removal.directory, first_ms, file.until_ms);
  };
  for (auto above = parent_path(file.record.path); !above.empty(); above = parent_path(above)) {
    const auto known = removals.by_path.find(std::string(above));
    if (known != removals.by_path.end() && fits(known->second, known->second.first_ms))
      return &known->second;
  }
  if (found_.size() >= kMaxListed) return nullptr;
  const HistoryTable table(index_, folder_);
  std::optional<DirectoryRemoval> highest;
  for (auto above = parent_path(file.record.path); !above.empty(); above = parent_path(above)) {
    if (!matches_(std::string(above), true)) continue;
    for (const DirectoryRemoval& removal :
         removals_among(index_, table.list(above, false, "", kDirectoryRowsSearched)))
      if (fits(removal, removal.directory.until_ms)) highest = removal;
  }
  if (!highest) return nullptr;
  Removal& removal = removals.by_path[highest->directory.record.path];
  reject_burst(removal);  // of a later removal of the same directory
  removal = {*highest, highest->directory.until_ms, next_key_++};
  return &removal;
}

std::vector<RecentDeletions::Deletion> RecentDeletions::result() const {
  std::vector<Deletion> deletions;
  for (const auto& [key, deletion] : found_) deletions.push_back(deletion);
  std::ranges::stable_sort(deletions, std::greater{},
                           [](const Deletion& each) { return each.version.until_ms; });
  deletions.resize(std::min(deletions.size(), kMaxListed));
  return deletions;
}

}  // namespace syncline
