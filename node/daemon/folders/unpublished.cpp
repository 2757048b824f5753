#include "node/daemon/folders/unpublished.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "protocol/subtree.h"
#include "protocol/text/plural.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

constexpr std::size_t kUnpublishedNamed = 8;
constexpr std::size_t kUnpublishedPathBytes = 400;  // so that a reply can carry all of them

std::vector<std::string> open_files_of(const LocalFolder& folder, const ReplicaDriver& driver,
                                       std::uint64_t age_ms = 0) {
  std::vector<std::string> paths;
  for (LongWait& wait : driver.replica().long_waits(folder.id(), current_time().mono_ms, age_ms)) {
    if (wait.is_open) paths.push_back(std::move(wait.path));
  }
  return paths;
}

// mkfs makes lost+found for root alone, and no site writes there.
bool is_still_unread(FileSystem& disk, const std::string& path) {
  if (path == "lost+found") return false;
  const auto stat = disk.stat(path);
  if (!stat) return stat.error().code != Error::Code::not_found;
  if (stat->type == FileType::directory) return !is_canonical_path(path) || !disk.list(path);
  return stat->type != FileType::other;
}

}  // namespace

std::vector<std::string> unpublished_in(const LocalFolder& folder, const ReplicaDriver& driver,
                                        Promise promise, std::uint64_t open_ms,
                                        const std::string& directory) {
  std::vector<std::string> found;
  const auto add = [&](const std::string& path, std::string_view why) {
    if (!path.empty() && !is_at_or_below(path, directory) && !is_below(directory, path)) return;
    std::string shown = folder.path() + "/" + driver.replica().shown(folder.id(), path);
    if (shown.size() > kUnpublishedPathBytes)
      shown = shown.substr(0, kUnpublishedPathBytes) + "...";
    found.push_back(fmt::format("{} ({})", printable(shown), why));
  };
  const FolderRunner& runner = *folder.runner;
  const auto open = runner.open();
  if (!open || !runner.stopped().empty()) {
    if (!runner.paused())
      add("", "the folder is not synced now");
    else if (promise == Promise::hand_over)
      add("", "the folder " + printable(folder.home.name) + " is paused");
    return found;
  }
  for (const std::string& path : driver.replica().unread_paths(folder.id())) {
    if (!is_still_unread(*open->fs, path)) continue;
    if (open->fs->private_directory_at(path).empty())
      add(path, "cannot be read or synced");
    else if (promise != Promise::drain)
      add(path, "only root may enter it; see `syncline status`");
  }
  // A wait checks these by itself. Those of an ephemeral server are a part of its machine image.
  if (promise != Promise::wait && !driver.replica().role().ephemeral) {
    for (const ProblemView& problem : driver.replica().problems()) {
      if (problem.kind == ProblemKind::old_file && problem.folder == folder.id())
        add(problem.path, "old files are withheld since this server joined");
    }
  }
  if (promise == Promise::drain) return found;
  for (const std::string& path : runner.elsewhere()) add(path, "on another file system");
  if (promise == Promise::wait) return found;
  for (const std::string& path : open_files_of(folder, driver, open_ms))
    add(path, "open for writing");
  if (promise == Promise::hand_over && driver.index().counts(folder.id()).unpublished > 0)
    add("", "the folder " + printable(folder.home.name) + " has changes that it does not send");
  return found;
}

std::vector<std::string> unpublished_in(const Folders& folders, const ReplicaDriver& driver,
                                        Promise promise, std::uint64_t open_ms) {
  std::vector<std::string> paths;
  for (const auto& folder : folders.all()) {
    if (folder->runner && !folder->home.removing)
      std::ranges::move(unpublished_in(*folder, driver, promise, open_ms),
                        std::back_inserter(paths));
  }
  return paths;
}

bool has_open_files(const Folders& folders, const ReplicaDriver& driver) {
  return std::ranges::any_of(folders.all(), [&](const auto& folder) {
    return folder->runner && !open_files_of(*folder, driver).empty();
  });
}

static Status refuse_unpublished(std::vector<std::string> paths) {
  if (paths.empty()) return {};
  const std::size_t count = paths.size();
  if (count > kUnpublishedNamed) {
    paths.resize(kUnpublishedNamed);
    paths.emplace_back("and more");
  }
  return fail(Error::Code::refused, fmt::format("no other server has {}: {}",
                                                counted(count, "path"), fmt::join(paths, ", ")));
}

Status check_published(const Folders& folders, const ReplicaDriver& driver, Promise promise) {
  return refuse_unpublished(unpublished_in(folders, driver, promise));
}

Status check_closed_files_published(const Folders& folders, const ReplicaDriver& driver) {
  return refuse_unpublished(unpublished_in(folders, driver, Promise::hand_over, UINT64_MAX));
}

Status check_published(const LocalFolder& folder, const std::string& directory,
                       const ReplicaDriver& driver, Promise promise) {
  return refuse_unpublished(unpublished_in(folder, driver, promise, 0, directory));
}

}  // namespace syncline
