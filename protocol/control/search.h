#pragma once
#include <string>
#include <vector>

namespace syncline {

// What a user has typed into a search field. The node has no Unicode tables, so the client says
// which characters count as equal. A to Z always match in either case.
struct SearchTerms {
  static constexpr std::size_t kMaxReadings = 16, kMaxFolds = 4096;
  // What the text may stand for: a part of FOLDER/PATH, a URL that ends in PATH, or a pattern.
  std::vector<std::string> readings{};
  // Each is one character outside ASCII, followed by the text that it counts as.
  std::vector<std::string> folds{};
  bool operator==(const SearchTerms&) const = default;
};

}  // namespace syncline
