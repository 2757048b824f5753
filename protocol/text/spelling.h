#pragma once
#include <string_view>

namespace syncline {

// Returns whether so many insertions, deletions and replacements turn `a` into `b`. The cost grows
// with three to the power of `edits`.
inline bool within_edits(std::string_view a, std::string_view b, std::size_t edits) {
  if (a.empty() || b.empty()) return a.size() + b.size() <= edits;
  if (a.front() == b.front()) return within_edits(a.substr(1), b.substr(1), edits);
  return edits > 0 &&
         (within_edits(a.substr(1), b, edits - 1) || within_edits(a, b.substr(1), edits - 1) ||
          within_edits(a.substr(1), b.substr(1), edits - 1));
}

}  // namespace syncline
