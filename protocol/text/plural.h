#pragma once
#include <cstdint>
#include <string>
#include <string_view>

namespace syncline {

// Returns "1 file" or "2 files". Give `plural` where an added "s" would be wrong.
inline std::string counted(std::uint64_t n, std::string_view noun, std::string_view plural = "") {
  const std::string number = std::to_string(n) + ' ';
  if (n == 1) return number + std::string(noun);
  return number + (plural.empty() ? std::string(noun) + 's' : std::string(plural));
}

}  // namespace syncline
