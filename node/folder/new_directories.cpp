#include "node/folder/new_directories.h"

#include "protocol/record.h"

namespace syncline {

std::optional<PathKey> new_in(const FileJob& job) {
  const auto* apply = std::get_if<ApplyJob>(&job.work);
  if (!apply || apply->waits) return std::nullopt;
  const ApplyRequest& r = apply->request;
  if (r.expect.present() || !r.from.empty() || r.inside) return std::nullopt;
  if (r.content.kind == Kind::directory) return PathKey{job.folder, r.path};
  const bool is_in_hand =
      r.content.kind == Kind::symlink || (r.content.kind == Kind::file && r.bytes);
  return is_in_hand ? std::optional(PathKey{job.folder, std::string(parent_path(r.path))})
                    : std::nullopt;
}

std::optional<std::string> NewDirectories::strand_of(const PathKey& path) const {
  if (strands_.empty()) return std::nullopt;
  for (std::string_view at = path.path; !at.empty(); at = parent_path(at)) {
    if (const auto it = strands_.find({path.folder, std::string(at)}); it != strands_.end())
      return it->second;
  }
  return std::nullopt;
}

}  // namespace syncline
