#pragma once
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/text/plural.h"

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
  PreviewGroup equal;     // the cluster has the same size, and the same time or bytes
  PreviewGroup added;     // only here: would go to all servers
  PreviewGroup newer;     // would replace the cluster's version
  PreviewGroup older;     // would be replaced, and kept as a conflict
  PreviewGroup deleted;   // deleted in the cluster since: would be kept only as a conflict
  PreviewGroup held;      // differs, but the folder's mode would leave it
  PreviewGroup incoming;  // files that only the cluster has; without paths
  // Like `added`, but so old that the cluster may have deleted it, and forgotten that since.
  PreviewGroup maybe_deleted{};
  bool operator==(const PreviewReply&) const = default;
};

// Returns a line that says how many files the first sync will replace or remove, or "" for none.
inline std::string losses_line(const PreviewReply& preview) {
  if (preview.older.files + preview.deleted.files + preview.newer.files == 0) return {};
  return "The first sync will replace " + counted(preview.older.files, "file") + " and remove " +
         std::to_string(preview.deleted.files) + " on this server, and replace " +
         std::to_string(preview.newer.files) +
         " on the others. Versions with different contents are kept; see: syncline conflicts\n";
}

}  // namespace syncline
