#include "node/folder/new_directories.h"

#include "protocol/record.h"

namespace syncline {

std::optional<std::string> NewDirectories::strand_above(const PathKey& path) const {
  if (strands_.empty()) return std::nullopt;
  for (auto at = parent_path(path.path); !at.empty(); at = parent_path(at)) {
    if (const auto it = strands_.find({path.folder, std::string(at)}); it != strands_.end())
      return it->second;
  }
  return std::nullopt;
}

}  // namespace syncline
