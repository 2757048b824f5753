#include "node/replica/history/renamed_files.h"

#include "node/replica/base/access_rules.h"
#include "protocol/former_directory.h"

namespace syncline::core {

// Also true for a directory that has lost its rule, or has been deleted.
static bool is_private_directory(const FolderScope& folder, std::string_view path) {
  const auto directory = folder.peek(path).live.and_then(last_directory);
  const auto is_known = [&](const std::string& rule) { return folder.peek(rule).live.has_value(); };
  return (directory && (directory->mode & 0001) == 0) ||
         !find_rule_in(folder.index, folder.id, path, is_known).empty();
}

// Returns the innermost one, or "".
std::string_view RenamedFiles::private_directory_above(std::string_view path) {
  std::string_view above = parent_path(path);
  if (const auto known = private_directories_.find(above); known != private_directories_.end())
    return known->second;
  while (!above.empty() && !is_private_directory(history_.folder, above))
    above = parent_path(above);
  return private_directories_.emplace(parent_path(path), above).first->second;
}

bool RenamedFiles::read_page() {
  constexpr std::size_t kMaxRenameTargets = 500'000;  // about 80 MB
  if (!after_) return true;
  const auto rows = history_.store.table.oldest(*after_, kPageEntries);
  for (const HistoryRow& row : rows) {
    const Record& record = row.record;
    if (!needs_bytes(record.content)) continue;
    past_.add(record.content, record.dot.actor, row.from_ms, row.until_ms);
    if (const auto directory = private_directory_above(record.path); !directory.empty())
      private_copies_.emplace(record.content.hash, directory);
  }
  if (rows.size() < kPageEntries || past_.size() >= kMaxRenameTargets)
    after_.reset();
  else
    after_ = age_position(rows.back());
  return !after_;
}

// True if the file's contents are, or were, in a private directory that the file was not in.
bool RenamedFiles::has_private_copy(const Record& file) {
  constexpr std::size_t kCopiesChecked = 64;
  const FolderScope& folder = history_.folder;
  const Hash128& hash = file.content.hash;
  const auto is_other = [&](std::string_view directory) {
    return !directory.empty() && !is_below(file.path, directory);
  };
  auto copy = private_copies_.lower_bound({hash, ""});
  for (; copy != private_copies_.end() && copy->first == hash; ++copy) {
    if (is_other(copy->second)) return true;
  }
  return std::ranges::any_of(
      folder.index.paths_with(folder.id, hash, kCopiesChecked),
      [&](const std::string& path) { return is_other(private_directory_above(path)); });
}

bool RenamedFiles::contains(const PastVersion& deleted) {
  const FolderScope& folder = history_.folder;
  if (live_.was_renamed(deleted, folder.index, folder.env.now.wall_ms)) return true;
  return past_.has_target_of(deleted) && has_private_copy(deleted.record);
}

}  // namespace syncline::core
