#include "node/folder/recovery/suspect_tree.h"

#include "node/folder/recovery/generations.h"
#include "storage/disk/attributes.h"

namespace syncline {

constexpr std::size_t kDirectoriesPerSweep = 64;
// Errors about this directory are ignored. Only root can enter or move it, so the site cannot have
// hidden anything there.
constexpr std::string_view kLostAndFound = "lost+found";

Result<std::shared_ptr<SuspectTree>> SuspectTree::open(const FolderOptions& options,
                                                       const std::string& name) {
  auto opened = options.adopt_directory();
  if (!opened) return std::unexpected(opened.error());
  const std::shared_ptr<FileSystem> fs = *std::move(opened);
  auto folder = create_marker(*fs, options.identity)
                    .and_then([&] { return fs->open_store(options.store_in_state_dir); })
                    .and_then([&] { return Folder::open(*fs, *options.key, options.identity); });
  if (!folder) return std::unexpected(folder.error());
  (*folder)->configure(options.attributes, options.strict);
  return std::shared_ptr<SuspectTree>(
      new SuspectTree(options, {fs, *std::move(folder)}, SetAside(name)));
}

// A file that has another hard link, or is open for writing, is never trusted, because an intruder
// could change it later without an event from the watcher.
SuspectTree::Inspection SuspectTree::inspect(const std::string& path, const PathEntry& entry) {
  using State = Inspection::State;
  if (!entry.disk) return {path};
  const DiskState& known = entry.disk->state;
  const bool is_directory = known.content.kind == Kind::directory;
  if (const auto stat = open_.fs->stat(path); stat && is_directory)
    (void)reopen_directory(*open_.fs, path, *stat);
  Observation seen = open_.folder->observe(path, known, Reading::always);
  if (seen.state != Observation::State::present || seen.links > 1) return {path};
  seen.disk.content = inherit_attributes(seen.disk, known, open_.folder->traits());
  const bool is_version = entry.disk->dot.seq > 0;
  if (is_version && seen.disk.content == known.content) return {path, State::intact, seen.disk};
  const bool lives = entry.live && entry.live->content.kind == Kind::directory;
  if (is_directory && seen.disk.content.kind == Kind::directory && (is_version || lives))
    return {path, State::other_attributes, seen.disk};
  return {path};
}

Result<std::vector<std::string>> SuspectTree::sweep(const IndexReader& index) {
  std::vector<std::string> moved;
  for (std::size_t n = 0; n < kDirectoriesPerSweep && !unswept_.empty(); ++n) {
    const std::string directory = std::move(unswept_.back());
    unswept_.pop_back();
    const Status swept = sweep_directory(directory, index, moved);
    if (!swept && directory != kLostAndFound) return std::unexpected(swept.error());
  }
  return moved;
}

// Unlike a scan, this also covers ignored paths, and nested directories that are named `.syncline`.
Status SuspectTree::sweep_directory(const std::string& directory, const IndexReader& index,
                                    std::vector<std::string>& moved) {
  const auto items = open_.fs->list(directory);
  if (!items) return std::unexpected(items.error());
  for (const DirectoryItem& item : *items) {
    const std::string path = directory.empty() ? item.name : directory + '/' + item.name;
    if (path == kOwnDirectory) continue;
    const auto entry = index.get(options_.id, path);
    if (entry && entry->disk) {
      if (entry->disk->state.content.kind == Kind::directory) unswept_.push_back(path);
      continue;
    }
    const auto has_moved = set_aside(path);
    if (!has_moved && path != kLostAndFound) return std::unexpected(has_moved.error());
    if (has_moved.value_or(false)) moved.push_back(path);
  }
  return {};
}

// Returns false if the entry has gone, or is another file system.
Result<bool> SuspectTree::set_aside(const std::string& path) {
  FileSystem& fs = *open_.fs;
  const auto stat = fs.stat(path);
  if (!stat) {
    const Error::Code code = stat.error().code;
    if (code == Error::Code::not_found || code == Error::Code::unsupported) return false;
    return std::unexpected(stat.error());
  }
  (void)reopen_directory(fs, path, *stat);  // moving a directory needs write permission on it
  return aside_.move(fs, path).transform([] { return true; });
}

Status SuspectTree::renew_marker(Index& index) {
  (void)remove_marker(*open_.fs, options_.identity);
  return mark_tree_known(index, *open_.fs, options_);
}

std::string SuspectTree::aside_path() const { return aside_.location(*open_.fs, options_.path); }

}  // namespace syncline
