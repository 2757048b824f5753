#include "node/daemon/commands/purge/ignored_matches.h"

#include <algorithm>

#include "node/replica/base/entries.h"
#include "node/replica/runs/purge_selection.h"

namespace syncline {

// Returns the directory that has all matches: "a/b" for "/a/b/c*/d", and "" for "*.jpg".
static std::string directory_of_pattern(const std::string& pattern) {
  if (!pattern.starts_with('/')) return {};
  const std::string literal = pattern.substr(1, pattern.find_first_of("*?[\\") - 1);
  const std::string_view directory = parent_path(literal);
  return is_canonical_path(directory) ? std::string(directory) : "";
}

// False if the pattern is anchored, and its first names rule the directory out.
static bool may_match_below(const std::string& pattern, const std::string& directory) {
  if (!pattern.starts_with('/') || directory.empty()) return true;
  std::size_t end = 0;
  for (auto names = std::ranges::count(directory, '/') + 1; names > 0; --names) {
    const std::size_t next = std::min(pattern.find('/', end + 1), pattern.size());
    if (next <= end + 1 || pattern.find("**") < next) break;
    end = next;
  }
  return end == 0 ||
         IgnoreRules::parse("- " + pattern.substr(0, end) + '/').ignores(directory, true);
}

// True if a directory that has failed to be listed with `error` is no part of the folder.
static bool is_foreign_to_folder(const std::string& directory, const Error& error) {
  const bool is_mount =
      error.code == Error::Code::unsupported && error.cause != Error::Cause::private_directory;
  return is_mount || directory == "lost+found";
}

std::vector<std::string> find_unsynced_matches(FileSystem& fs, const IndexReader& index,
                                               FolderId folder, const std::string& pattern,
                                               std::atomic<std::uint64_t>& examined) {
  const IgnoreRules rules = IgnoreRules::parse("- " + pattern);
  const auto is_synced = [&](const std::string& path) {
    const auto entry = index.get(folder, path);
    return entry && core::exists(*entry) && entry->held != Held::ignored;
  };
  std::vector<std::string> found;
  const std::string top = directory_of_pattern(pattern);
  std::vector<std::string> directories{top};
  while (!directories.empty() && found.size() < kMaxUnsyncedMatches) {
    const std::string directory = std::move(directories.back());
    directories.pop_back();
    if (is_own_path(directory)) continue;
    const auto items = fs.list(directory);
    if (!items && items.error().code != Error::Code::not_found &&
        may_match_below(pattern, directory) &&
        (directory == top || !is_foreign_to_folder(directory, items.error())))
      found.push_back(directory + '/');
    if (!items) continue;
    examined += items->size();
    for (const DirectoryItem& item : *items) {
      std::string path = directory.empty() ? item.name : directory + '/' + item.name;
      if (item.type == FileType::directory)
        directories.push_back(std::move(path));
      else if (item.type == FileType::file && found.size() < kMaxUnsyncedMatches &&
               purge_matches(rules, pattern, path) && !is_synced(path))
        found.push_back(std::move(path));
    }
  }
  return found;
}

}  // namespace syncline
