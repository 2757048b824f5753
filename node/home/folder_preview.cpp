#include "node/home/folder_preview.h"

#include <algorithm>

#include "protocol/check.h"
#include "protocol/limits.h"
#include "protocol/subtree.h"
#include "storage/disk/attributes.h"

namespace syncline {

Result<FolderPreview> FolderPreview::open(const FolderSettings& folder) {
  auto files = open_file_system(folder.path);
  if (!files) return std::unexpected(files.error());
  FolderPreview preview;
  preview.files_ = *std::move(files);
  preview.mode_ = folder.mode;
  if (const auto file = preview.files_->open(kIgnoreFile)) {
    std::string text(limits::ignore_file_bytes, '\0');
    text.resize((*file)->read_at(0, text).value_or(0));
    preview.rules_ = IgnoreRules::parse(text);
    preview.unvisited_.emplace_back(kIgnoreFile);
    preview.has_ignore_file_ = true;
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
  if (!items) return std::unexpected(items.error());
  std::ranges::sort(*items, std::greater{}, &DirectoryItem::name);
  for (const DirectoryItem& item : *items) {
    std::string child = path.empty() ? item.name : path + '/' + item.name;
    if (has_ignore_file_ && child == kIgnoreFile) continue;
    if (is_canonical_path(child) && !is_own_path(child) &&
        !rules_.excludes(child, item.type == FileType::directory))
      unvisited_.push_back(std::move(child));
  }
  return {};
}

Result<std::vector<std::string>> FolderPreview::next_paths() {
  batch_.clear();
  compared_ = 0;
  std::size_t bytes = 0;
  while (!done() && batch_.size() < kPreviewFiles && bytes < kPreviewPathBytes) {
    const std::string path = std::move(unvisited_.back());
    unvisited_.pop_back();
    bytes += path.size();
    if (const Status visited = visit(path); !visited) return std::unexpected(visited.error());
    if (path == kIgnoreFile) break;  // its outcome decides whose rules apply to the others
  }
  std::vector<std::string> paths;
  for (const LocalFile& file : batch_) paths.push_back(file.path);
  return paths;
}

bool FolderPreview::has_only_directories() const {
  return std::ranges::all_of(
      batch_, [](const LocalFile& file) { return file.stat.type == FileType::directory; });
}

Result<Hash128> FolderPreview::hash_of(const LocalFile& file, const HashKey& key) {
  if (file.stat.type == FileType::symlink)
    return files_->read_link(file.path).transform(
        [&](const std::string& to) { return key.hash(to); });
  const auto opened = files_->open(file.path);
  if (!opened) return std::unexpected(opened.error());
  const std::uint64_t size = file.stat.fingerprint.size;
  ContentHasher hasher(key);
  std::string piece(std::min<std::uint64_t>(size, 1 << 20), '\0');
  for (std::uint64_t at = 0; at < size; at += piece.size()) {
    const auto got = (*opened)->read_at(at, piece);
    if (!got) return std::unexpected(got.error());
    hasher.update(BytesView(piece).substr(0, *got));
  }
  read_bytes_ += size;
  return hasher.digest();
}

// A checkout gives the same files another time on every server. A file that cannot be read counts
// as different, and so does any file with another time if the cluster has sent no hashes.
bool FolderPreview::is_equal(const LocalFile& file, const PreviewVersion& there,
                             const std::optional<Key32>& key) {
  constexpr std::int64_t kSecondNs = 1'000'000'000;  // tar keeps only whole seconds
  const Content content = content_of(file.stat);
  if (content.kind != there.kind || content.size != there.size) return false;
  if (content.mtime_ns / kSecondNs == there.mtime_ns / kSecondNs) return true;
  if (content.kind == Kind::file && content.size == 0) return true;
  return key && hash_of(file, HashKey(*key)) == there.hash;
}

// The folder's own rules have been applied by visit(). In a send-only folder they come first, so
// that one of them can include what the cluster excludes.
bool FolderPreview::is_excluded(const LocalFile& file, const PreviewVersion& there) const {
  if (!there.is_excluded || replaces_cluster_rules_) return false;
  if (mode_ != FolderMode::send_only) return true;
  for (std::string_view path = file.path; !path.empty(); path = parent_path(path)) {
    if (rules_.decide(path, path != file.path).rule) return false;
  }
  return true;
}

// Dates a local file as Publisher::written_ms() does for a new member. e2e.dry_run compares the
// two.
PreviewGroup& FolderPreview::outcome_of_difference(const FileStat& here,
                                                   const PreviewVersion& there,
                                                   std::uint64_t forgotten_before_ms) {
  constexpr std::int64_t kMs = 1'000'000;
  const Content content = content_of(here);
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

bool FolderPreview::compare(const PreviewAnswer& cluster) {
  constexpr std::uint64_t kPauseAfterBytes = 64 << 20;  // a stopping node waits for its workers
  CHECK(cluster.versions.size() == batch_.size());
  for (read_bytes_ = 0; compared_ < batch_.size(); ++compared_) {
    if (read_bytes_ >= kPauseAfterBytes) return false;
    const LocalFile& file = batch_[compared_];
    const PreviewVersion& there = cluster.versions[compared_];
    // A directory matters only if the cluster has a file in its place.
    const bool has_leaf = there.kind == Kind::file || there.kind == Kind::symlink;
    if (file.stat.type == FileType::directory && !has_leaf) continue;
    if (there.kind == Kind::file) {
      ++met_.files;
      met_.bytes += there.size;
    }
    if (is_excluded(file, there)) continue;
    // A new send-only folder's ignore file does not replace the cluster's; see Observer::observe().
    const bool stays_here =
        mode_ == FolderMode::send_only && file.path == kIgnoreFile && there.kind == Kind::file;
    PreviewGroup& if_different =
        stays_here ? result_.held
                   : outcome_of_difference(file.stat, there, cluster.forgotten_before_ms);
    PreviewGroup& group = is_equal(file, there, cluster.hash_key) ? result_.equal : if_different;
    if (&group == &result_.equal && file.stat.fingerprint.mtime_ns > there.mtime_ns)
      later_copies_.emplace_back(file, there.mtime_ns);
    ++group.files;
    group.bytes += content_of(file.stat).size;
    if (group.paths.size() < PreviewGroup::kMaxPaths) group.paths.push_back(file.path);
    if (file.path != kIgnoreFile) continue;
    replaces_cluster_rules_ = &group == &result_.newer;
    if (&group == &result_.older || &group == &result_.deleted) rules_ = {};
  }
  if (mode_ == FolderMode::send_only) return true;
  // The cluster may have shrunk since an earlier batch.
  result_.incoming.files = cluster.files - std::min(met_.files, cluster.files);
  result_.incoming.bytes = cluster.bytes - std::min(met_.bytes, cluster.bytes);
  return true;
}

void FolderPreview::adopt_times() {
  if (result_.newer.files + result_.maybe_deleted.files > 0 || mode_ == FolderMode::send_only)
    return;
  for (const auto& [file, mtime_ns] : later_copies_) {
    if (file.stat.type == FileType::symlink) {
      (void)files_->set_attributes(file.path, std::nullopt, mtime_ns);
    } else if (const auto opened = files_->open(file.path)) {
      // Another name of the file may lie outside the folder.
      const auto stat = (*opened)->stat();
      if (stat && stat->links == 1 && stat->fingerprint == file.stat.fingerprint)
        (void)(*opened)->set_attributes(std::nullopt, mtime_ns);
    }
  }
}

}  // namespace syncline
