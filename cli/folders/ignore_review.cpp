#include "cli/folders/ignore_review.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "cli/output.h"
#include "cli/site_files.h"
#include "protocol/ignore.h"
#include "protocol/limits.h"

namespace syncline {

Status review_ignore_rules(const std::string& directory, bool asks) {
  constexpr std::size_t kMostShown = 20;
  const std::string name(kIgnoreFile), file = directory + '/' + name;
  std::error_code error;
  // See folder_path_for_rules().
  const bool has_namesake = std::filesystem::exists(directory + directory, error);
  const IgnoreRules rules = IgnoreRules::parse(
      read_file_below(directory, name, limits::ignore_file_bytes + 1).value_or(""),
      has_namesake ? "" : directory);
  std::vector<IgnoreProblem> found = rules.problems();
  found.insert(found.end(), rules.warnings().begin(), rules.warnings().end());
  if (std::filesystem::is_symlink(file, error))
    found.push_back({0, "it is a symlink, which is not followed, so no file is ignored"});
  if (found.empty()) return {};
  std::ranges::stable_sort(found, {}, &IgnoreProblem::line);
  for (std::size_t i = 0; i < std::min(found.size(), kMostShown); ++i)
    fmt::print(stderr, "! {}: {}\n", printable(file), printable(found[i].text));
  if (found.size() > kMostShown) fmt::print(stderr, "! and {} more\n", found.size() - kMostShown);
  if (std::ranges::any_of(found, [](const auto& each) { return each.exceptions.empty(); }))
    fmt::print(stderr, "Until that is corrected, the files that were meant will be replicated.\n");
  return asks ? confirm("Go on all the same?") : Status{};
}

}  // namespace syncline
