#pragma once
#include <string_view>

// Whether one path of a folder lies inside another. Paths are relative to the folder, use '/' as
// the separator and do not end with one; "" is the root of the folder. Names are compared byte by
// byte. Both functions are thread-safe.
namespace syncline {

// True if `path` is inside `directory`, at any depth. No path is below itself.
constexpr bool is_below(std::string_view path, std::string_view directory) {
  if (path.size() <= directory.size()) return false;
  return directory.empty() || (path[directory.size()] == '/' && path.starts_with(directory));
}

// True if `path` is `directory` itself or is inside it.
constexpr bool is_at_or_below(std::string_view path, std::string_view directory) {
  return path == directory || is_below(path, directory);
}

}  // namespace syncline
