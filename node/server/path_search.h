#pragma once
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/control/search.h"
#include "protocol/ignore.h"

namespace syncline {

// Tells which paths the text in a search field of the web page finds. Immutable and thread-safe.
class PathSearch {
 public:
  explicit PathSearch(const SearchTerms& terms);

  // `folder` is the folder's name. A search without readings matches every path.
  bool matches(const std::string& folder, const std::string& path, bool is_directory) const;

 private:
  std::string folded(std::string_view text) const;

  std::map<std::string, std::string, std::less<>> folds_;
  std::vector<std::string> readings_;
  std::vector<IgnoreRules> patterns_;  // of the readings that have wildcards
};

}  // namespace syncline
