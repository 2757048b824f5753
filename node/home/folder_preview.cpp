#include "node/home/folder_preview.h"

#include <algorithm>

#include "protocol/check.h"
#include "protocol/limits.h"
#include "storage/disk/attributes.h"

namespace syncline {

Result<FolderPreview> FolderPreview::open(const FolderSettings& folder) {
  auto files = open_file_system(folder.path);
  if (!files) return tl::unexpected(files.error());
  FolderPreview preview;
  preview.files_ = *std::move(files);
  preview.mode_ = folder.mode;
  if (const auto file = preview.files_->open(kIgnoreFile)) {
    std::string text(limits::ignore_file_bytes, '\0');
    text.resize((*file)->read_at(0, text).value_or(0));
    preview.rules_ = IgnoreRules::parse(text);
  }
  return preview;
}

Status FolderPreview::visit(const std::string& path) {
  const auto stat = files_->stat(path);
  if (!stat || stat->type == FileType::other) return {};  // gone meanwhile, or never synced
  if (!path.empty()) batch_.push_back({path, *stat});
  if (stat->type != FileType::directory) return {};
  auto items = files_->list(path);
  if (!items && items.error().code == Error::Code::not_found) return {};
  if (!items) return tl::unexpected(items.error());
  std::ranges::sort(*items, std::greater{}, &DirectoryItem::name);
  for (const DirectoryItem& item : *items) {
    std::string child = path.empty() ? item.name : path + '/' + item.name;
    if (is_canonical_path(child) && !is_own_path(child) &&
        !rules_.excludes(child, item.type == FileType::directory))
      unvisited_.push_back(std::move(child));
  }
  return {};
}

Result<std::vector<std::string>> FolderPreview::next_paths() {
  batch_.clear();
  std::size_t bytes = 0;
  while (!done() && batch_.size() < kPreviewFiles && bytes < kPreviewPathBytes) {
    const std::string path = std::move(unvisited_.back());
    unvisited_.pop_back();
    bytes += path.size();
    if (const Status visited = visit(path); !visited) return tl::unexpected(visited.error());
  }
  std::vector<std::string> paths;
  for (const LocalFile& file : batch_) paths.push_back(file.path);
  return paths;
}

// Dates a local file as Publisher::written_ms() does for a new member. e2e.dry_run compares the
// two.
PreviewGroup& FolderPreview::outcome(const FileStat& here, const PreviewVersion& there,
                                     std::uint64_t forgotten_before_ms) {
  constexpr std::int64_t kMs = 1'000'000, kSecond = 1000 * kMs;  // tar keeps only whole seconds
  const Content content = content_of(here);
  if (content.kind == there.kind && content.size == there.size &&
      content.mtime_ns / kSecond == there.mtime_ns / kSecond)
    return result_.equal;
  if (mode_ == FolderMode::receive_only) return result_.held;
  const std::int64_t written_ns = content.kind == Kind::file
                                      ? std::min(content.mtime_ns, here.fingerprint.ctime_ns)
                                      : here.fingerprint.ctime_ns;
  const bool is_unknown = there.kind == Kind::deleted && there.written_ms == 0;
  const auto written_ms = static_cast<std::uint64_t>(std::max(written_ns, kMs) / kMs);
  if (is_unknown) return written_ms < forgotten_before_ms ? result_.maybe_deleted : result_.added;
  if (written_ms > there.written_ms) return result_.newer;
  if (mode_ == FolderMode::send_only) return result_.held;
  return there.kind == Kind::deleted ? result_.deleted : result_.older;
}

void FolderPreview::compare(const PreviewAnswer& cluster) {
  CHECK(cluster.versions.size() == batch_.size());
  for (std::size_t i = 0; i < batch_.size(); ++i) {
    const PreviewVersion& there = cluster.versions[i];
    // A directory matters only if the cluster has a file in its place.
    const bool has_leaf = there.kind == Kind::file || there.kind == Kind::symlink;
    if (batch_[i].stat.type == FileType::directory && !has_leaf) continue;
    PreviewGroup& group = outcome(batch_[i].stat, there, cluster.forgotten_before_ms);
    ++group.files;
    group.bytes += content_of(batch_[i].stat).size;
    if (group.paths.size() < PreviewGroup::kMaxPaths) group.paths.push_back(batch_[i].path);
    if (there.kind == Kind::file) {
      ++met_.files;
      met_.bytes += there.size;
    }
  }
  if (mode_ == FolderMode::send_only) return;
  // The cluster may have shrunk since an earlier batch.
  result_.incoming.files = cluster.files - std::min(met_.files, cluster.files);
  result_.incoming.bytes = cluster.bytes - std::min(met_.bytes, cluster.bytes);
}

}  // namespace syncline
