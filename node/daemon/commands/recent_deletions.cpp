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

void RecentDeletions::take(const HistoryTable& table, const HistoryRow& row) {
  constexpr std::size_t kDirectoryRowsSearched = 16;
  const Record& file = row.record;
  if (row.replaced_by != Kind::deleted || file.content.kind == Kind::directory ||
      row.until_ms < since_ms_ || !matches(file.path, false) || !is_gone_from(index_, file) ||
      was_renamed(row))
    return;
  const std::string directory = deleted_directory_of(file.path);
  if (add_to_removal(directory, row) || found_.size() == kMaxListed) return;
  found_.push_back({row, 1, file.content.size});
  if (directory.empty() || removals_.contains(directory) || !matches(directory, true)) return;
  for (const HistoryRow& past : table.list(directory, false, "", kDirectoryRowsSearched)) {
    if (past.record.content.kind != Kind::directory) continue;
    if (row.until_ms + core::Bursts::kPauseMs > past.until_ms)
      removals_[directory] = {past, row.until_ms, found_.size() - 1};
    return;
  }
}

// As for `syncline restore`, a file that was deleted before a pause does not belong to the removal.
// A directory with one file is listed as that file, because sites remove their empty directories.
bool RecentDeletions::add_to_removal(const std::string& directory, const HistoryRow& row) {
  const auto found = removals_.find(directory);
  if (found == removals_.end()) return false;
  Removal& removal = found->second;
  if (row.until_ms + core::Bursts::kPauseMs <= removal.first_ms) return false;
  removal.first_ms = std::min(removal.first_ms, row.until_ms);
  Deletion& deletion = found_[removal.position];
  deletion.version = removal.directory;
  ++deletion.files;
  deletion.bytes += row.record.content.size;
  return true;
}

// Returns the highest directory above the path that no longer exists, or "".
std::string RecentDeletions::deleted_directory_of(const std::string& path) const {
  std::string_view highest;
  for (auto above = parent_path(path); !above.empty(); above = parent_path(above)) {
    if (core::exists(index_.get(folder_, above).value_or(PathEntry{}))) break;
    highest = above;
  }
  return std::string(highest);
}

bool RecentDeletions::was_renamed(const HistoryRow& row) {
  constexpr std::size_t kCopiesSearched = 64;
  const Content& content = row.record.content;
  if (!needs_bytes(content)) return false;
  if (looked_up_.insert(content.hash).second) {
    for (const std::string& path : index_.paths_with(folder_, content.hash, kCopiesSearched)) {
      const auto live = index_.get(folder_, path).value_or(PathEntry{}).live;
      if (live) rename_targets_.add(live->content, live->dot.actor, arrival_ms(*live, now_ms_));
    }
  }
  return rename_targets_.has_target_of(row);
}

std::vector<RecentDeletions::Deletion> RecentDeletions::result() const {
  std::vector<Deletion> deletions = found_;
  std::ranges::stable_sort(deletions, std::greater{},
                           [](const Deletion& each) { return each.version.until_ms; });
  return deletions;
}

}  // namespace syncline
