#include "protocol/record.h"

#include <algorithm>

#include "protocol/attributes.h"
#include "protocol/limits.h"
#include "protocol/metadata.h"

namespace syncline {

bool worth_a_conflict(const Content& winner, const Content& loser) {
  if (loser.kind != Kind::file && loser.kind != Kind::symlink) return false;
  return !same_data(winner, loser) ||
         (winner.mode != loser.mode && !metadata_of(loser).mode_assumed);
}

bool is_canonical_path(std::string_view path) {
  if (path == kRootPath) return true;
  if (path.empty() || path.size() > limits::path_bytes) return false;
  for (std::size_t depth = 0; depth < limits::path_depth; ++depth) {
    const std::size_t slash = path.find('/');
    const std::string_view name = path.substr(0, slash);
    if (name.empty() || name == "." || name == ".." || name.size() > limits::name_bytes)
      return false;
    if (name.find('\0') != std::string_view::npos) return false;
    if (slash == std::string_view::npos) return true;
    path.remove_prefix(slash + 1);
  }
  return false;
}

std::size_t depth_of(std::string_view path) {
  return 1 + static_cast<std::size_t>(std::ranges::count(path, '/'));
}

std::string_view parent_path(std::string_view path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string_view::npos ? std::string_view{} : path.substr(0, slash);
}

}  // namespace syncline
