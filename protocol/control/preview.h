#pragma once
#include <cstdint>
#include <string>
#include <vector>

// The result of `join --dry-run` and `folder add --dry-run`.
namespace syncline {

// The local files and symlinks that would have one outcome.
struct PreviewGroup {
  static constexpr std::size_t kMaxPaths = 1000;
  std::uint64_t files = 0, bytes = 0;
  std::vector<std::string> paths{};  // the first kMaxPaths
  bool operator==(const PreviewGroup&) const = default;
};

struct PreviewReply {
  PreviewGroup equal;     // the cluster has the same size and time
  PreviewGroup added;     // only here: would go to all servers
  PreviewGroup newer;     // would replace the cluster's version
  PreviewGroup older;     // would be replaced, and kept as a conflict
  PreviewGroup deleted;   // deleted in the cluster since: would be kept only as a conflict
  PreviewGroup held;      // differs, but the folder's mode would leave it
  PreviewGroup incoming;  // files that only the cluster has; without paths
  bool operator==(const PreviewReply&) const = default;
};

}  // namespace syncline
