#include "node/replica/base/damaged_files.h"

#include <fmt/format.h>

#include "node/replica/base/entries.h"
#include "protocol/limits.h"
#include "protocol/rule.h"

namespace syncline::core {

constexpr std::size_t kMaxDamagedFiles = 1000, kDamagedNamesSearched = 64;
constexpr const char* kDamaged =
    "the file is damaged: its content changed although nobody wrote to it; run `syncline verify "
    "--repair`";
constexpr const char* kDamagedLoser =
    "the losing version of its conflict is damaged on this server; run `syncline verify --repair`";

DamagedFiles::DamagedFiles(Env& env, FolderId folder)
    : env_(env), folder_(folder), prefix_(fmt::format("damaged/{}/", folder)) {
  for (const auto& [name, value] : env.index.metas(prefix_)) {
    Reader in(value);
    const Key key{Hash128::from(in.raw(Hash128::size)), in.varint()};
    const File file{std::string(in.bytes(limits::path_bytes)), in.varint()};
    if (in.ok()) files_[key] = file;
  }
}

std::string DamagedFiles::name_of(const Key& key) const {
  return fmt::format("{}{}/{}", prefix_, to_hex(key.first), key.second);
}

void DamagedFiles::add(const std::string& path, const DiskState& known) {
  const Key key{known.content.hash, known.fingerprint.inode};
  if (files_.contains(key) || files_.size() >= kMaxDamagedFiles) return;
  files_[key] = {path, env_.now.wall_ms};
  Writer out;
  out.raw(key.first.view());
  out.varint(key.second);
  out.bytes(path);
  out.varint(env_.now.wall_ms);
  env_.save(name_of(key), out.data());
  env_.warn(env_.shown(folder_, path) + ": " + (key.second == 0 ? kDamagedLoser : kDamaged));
}

void DamagedFiles::remove(const DiskState& found) {
  const Key key{found.content.hash, found.fingerprint.inode};
  if (files_.erase(key) > 0) env_.discard(name_of(key));
}

// Returns the file's present path, or "" if the file is gone.
std::string DamagedFiles::locate(const Key& key, const File& file) const {
  const auto& [content, inode] = key;
  if (inode == 0) return env_.index.conflict_needs(content) ? file.path : "";
  std::vector<std::string> paths = env_.index.paths_with(folder_, content, kDamagedNamesSearched);
  paths.push_back(file.path);
  for (const std::string& path : paths) {
    const PathEntry* entry = env_.index.peek(folder_, path);
    // While a repair waits for the correct bytes, the index no longer has the correct hash for the
    // file on disk, but records it as belonging to no version.
    if (entry && entry->disk && entry->disk->state.fingerprint.inode == inode &&
        (entry->disk->state.content.hash == key.first || shown(*entry) == Shown::placeholder))
      return path;
  }
  return "";
}

void DamagedFiles::append_to(std::vector<ProblemView>& views) const {
  if (files_.size() >= kMaxDamagedFiles)
    views.push_back({folder_, "",
                     fmt::format("only the first {} damaged files are listed; to count all of "
                                 "them, run `syncline verify`",
                                 kMaxDamagedFiles),
                     env_.now.wall_ms, ProblemKind::damaged_file});
  for (const auto& [key, file] : files_) {
    std::string path = locate(key, file);
    if (path.empty()) continue;
    const bool is_ignored =
        key.second != 0 && env_.index.peek(folder_, path)->held == Held::ignored;
    if (!RULE(ignored_damage_is_not_reported, is_ignored))
      views.push_back({folder_, std::move(path), key.second == 0 ? kDamagedLoser : kDamaged,
                       file.since_wall_ms, ProblemKind::damaged_file});
  }
}

// Drops the entries of files that are gone, before the file system reuses their inodes.
void DamagedFiles::tick() {
  if (files_.empty() || env_.now.mono_ms < next_check_ms_) return;
  next_check_ms_ = env_.now.mono_ms + to_ms(kIdleTick);
  std::erase_if(files_, [this](const auto& entry) {
    if (!locate(entry.first, entry.second).empty()) return false;
    env_.discard(name_of(entry.first));
    return true;
  });
}

}  // namespace syncline::core
