#include "node/folder/private_directories.h"

#include <spdlog/spdlog.h>

#include "protocol/codec.h"
#include "protocol/limits.h"
#include "protocol/subtree.h"

namespace syncline {

namespace {
constexpr std::chrono::seconds kPrivateUntilExcluded{5};
// Further directories are not entered either, but `status` does not name them.
constexpr std::size_t kPrivateDirectoriesMax = 1000;
}  // namespace

std::string PrivateDirectories::stored_name() const {
  return "private/" + std::to_string(context_.options.id);
}

void PrivateDirectories::open(FileSystem& fs) {
  directories_.clear();
  const Bytes stored = context_.index.meta(stored_name()).value_or("");
  for (Reader in(stored); in.ok() && !in.done();) {
    const std::string path(in.bytes(limits::path_bytes));
    if (!path.empty() && fs.private_directory_at(path) == path)
      directories_[path] = {context_.scheduler.now(), true};
  }
  save(excluded());
}

// Returns whether the path is in a private directory now, and remembers that directory.
bool PrivateDirectories::examine(const std::string& path) {
  const auto folder = context_.options.slot->get();
  const std::string found = folder ? folder->fs->private_directory_at(path) : "";
  if (found.empty()) return false;
  if (directories_.size() < kPrivateDirectoriesMax && is_canonical_path(found))
    directories_.try_emplace(found, Directory{context_.scheduler.now()});
  return true;
}

void PrivateDirectories::on_refused(const std::string& path) { (void)examine(path); }

void PrivateDirectories::on_skipped(const std::string& path) {
  if (!examine(path)) scan_(path);  // it was opened just after the scan had passed
}

bool PrivateDirectories::covers(std::string_view path) const {
  for (; !directories_.empty() && !path.empty(); path = parent_path(path)) {
    if (directories_.contains(path)) return true;
  }
  return false;
}

bool PrivateDirectories::filter(WatchEvent& event) {
  using Kind = WatchEvent::Kind;
  // The owner and mode of the folder's root decide whether any directory counts as private.
  const bool is_of_root = event.path.empty() || event.path == kRootPath;
  if (is_of_root) {
    recheck_below("");
    return true;
  }
  if (event.directory) {
    recheck_below(event.path);
    if (event.kind == Kind::moved) recheck_below(event.from);
    if (event.kind != Kind::vanished && !covers(event.path)) (void)examine(event.path);
  }
  if (!covers(event.path)) return true;
  if (event.kind != Kind::moved || covers(event.from)) return false;
  event.kind = Kind::vanished;
  event.path = std::exchange(event.from, {});
  return true;
}

// Forgets the directories at or below `directory` that are not private any more, and scans them.
void PrivateDirectories::recheck_below(std::string_view directory) {
  const auto folder = context_.options.slot->get();
  if (!folder) return;
  std::vector<std::string> opened;
  bool changes_rules = false;
  for (auto it = directories_.lower_bound(directory);
       it != directories_.end() && it->first.starts_with(directory);) {
    const auto& [path, state] = *it;
    if (!is_at_or_below(path, directory) || folder->fs->private_directory_at(path) == path) {
      ++it;
      continue;
    }
    changes_rules |= state.is_excluded;
    opened.push_back(path);
    it = directories_.erase(it);
  }
  if (changes_rules) {
    save(excluded());
    exclusions_.publish();
  }
  for (const std::string& path : opened) scan_(path);
}

void PrivateDirectories::check_up() {
  recheck_below("");
  std::string last;
  for (auto& [path, state] : directories_) {
    if (state.is_excluded || context_.scheduler.now() - state.since < kPrivateUntilExcluded)
      continue;
    spdlog::info("{}/{} is not synced, because only root may enter it", context_.options.path,
                 context_.options.shown(path));
    state.is_excluded = true;
    last = path;
  }
  if (last.empty()) return;
  save(excluded());
  exclusions_.publish();
  scan_(last);  // there is nothing to find, but the replica waits for a scan after new rules
}

std::vector<std::string> PrivateDirectories::excluded() const {
  std::vector<std::string> paths;
  for (const auto& [path, state] : directories_) {
    if (state.is_excluded) paths.push_back(path);
  }
  return paths;
}

void PrivateDirectories::save(const std::vector<std::string>& paths) {
  exclusions_.set_private_directories(paths);
  Writer out;
  for (const std::string& path : paths) out.bytes(path);
  if (context_.index.meta(stored_name()).value_or("") != out.data())
    context_.index.put_meta(stored_name(), out.data());
}

std::vector<std::string> PrivateDirectories::reported() const {
  std::vector<std::string> paths;
  for (const auto& [path, state] : directories_) {
    // mkfs makes lost+found for root alone, and no site writes there.
    if (path != "lost+found" && !exclusions_.file_rules().ignores(path, true))
      paths.push_back(path);
  }
  return paths;
}

}  // namespace syncline
