#include "node/daemon/commands/folder/folder_commands.h"

#include <fmt/format.h>
#include <sodium.h>
#include <spdlog/spdlog.h>

#include "node/folder/recovery/tree_origin.h"
#include "node/replica/base/entries.h"
#include "protocol/text/plural.h"
#include "storage/disk/attributes.h"
#include "storage/folder/hash.h"
#include "storage/folder/ignore_file.h"
#include "storage/folder/set_aside.h"
#include "storage/index/history_table.h"

namespace syncline {
namespace {

using LossCommand = LossesRequest::Command;

constexpr std::size_t kLossesPage = 512;  // paths
// As many versions of a path as Conflicts::has_known_bytes() and HistoryStore::retain() search.
constexpr std::size_t kRowsKnownToConflicts = 256, kRowsClaimedByHistory = 16;

bool looks_like(const FileStat& found, const Content& version) {
  constexpr std::int64_t kSecondNs = 1'000'000'000;  // tar keeps only whole seconds
  const Content content = content_of(found);
  return content.kind == version.kind && content.size == version.size &&
         content.mtime_ns / kSecondNs == version.mtime_ns / kSecondNs;
}

bool changes_other_servers(LossCommand command) {
  return command == LossCommand::resume || command == LossCommand::accept_changes;
}

// One run of a LossesRequest. Workers read a page of the disk, and the loop thread compares it with
// the index. The two take turns, so no member needs a lock.
class LossSurvey : CommandContext {
 public:
  LossSurvey(const CommandContext& context, LossesRequest request, FolderOptions options,
             std::shared_ptr<FileSystem> fs, bool has_store)
      : CommandContext(context),
        request_(std::move(request)),
        options_(std::move(options)),
        fs_(std::move(fs)),
        has_store_(has_store) {}

  Async<Result<LossesReply>> run(std::string subtree);

 private:
  struct Copy {
    std::string path;
    std::set<Hash128> contents{};  // the file is copied only if it has one of these; empty: any
  };
  Status compare_with_disk(const std::vector<std::pair<std::string, PathEntry>>& page);
  Status read_disk();
  void judge(const WalkEntry& found);
  std::set<Hash128> contents_at_risk(const Record& live) const;
  void count(PreviewGroup& group, const std::string& path, std::uint64_t bytes);
  Status make_copy(const Copy& copy);

  const LossesRequest request_;
  const FolderOptions options_;
  const std::shared_ptr<FileSystem> fs_;
  bool has_store_;  // whether the store of `fs_` is open
  bool has_made_aside_ = false;
  // The site must not guess this name, or it could plant a directory that discard() would empty.
  const SetAside aside_{
      fmt::format("replaced-{}{:09}", current_time().wall_ms, randombytes_uniform(1'000'000'000))};
  IgnoreRules rules_;
  std::optional<TreeWalk> walk_;
  std::vector<WalkEntry> page_;
  std::vector<Copy> copies_;  // of the last page
  LossesReply reply_;
};

Async<Result<LossesReply>> LossSurvey::run(std::string subtree) {
  reply_.has_history = has_history(options_.id);
  Status done = co_await on_worker(Priority::bulk, [&] {
    if (request_.command != LossCommand::refill)  // a refill also removes ignored files
      rules_ = IgnoreRules::parse(read_ignore_file(*fs_).value_or(""));
    return walk_.emplace(*fs_, subtree, &rules_).open();
  });
  for (std::string after; done && changes_other_servers(request_.command);) {
    const auto page = driver_.index().below(options_.id, "", after, kLossesPage);
    if (page.empty()) co_return reply_;
    after = page.back().first;
    done = co_await on_worker(Priority::bulk, [&] { return compare_with_disk(page); });
  }
  while (done) {
    done = co_await on_worker(Priority::bulk, [this] { return read_disk(); });
    if (!done || page_.empty()) break;
    for (const WalkEntry& found : page_) {
      const bool is_leaf =
          found.stat.type == FileType::file || found.stat.type == FileType::symlink;
      if (found.state == WalkEntry::State::found && is_leaf) judge(found);
    }
    if (!request_.keep) copies_.clear();
  }
  if (!done) co_return std::unexpected(done.error());
  if (reply_.copies > 0) {
    reply_.directory = aside_.location(*fs_, options_.path);
    spdlog::info("{}: copied {} to {}", options_.path, counted(reply_.copies, "file"),
                 reply_.directory);
  }
  co_return reply_;
}

// Runs on a worker. Finds the cluster's files that have been changed or deleted on this disk.
Status LossSurvey::compare_with_disk(const std::vector<std::pair<std::string, PathEntry>>& page) {
  for (const auto& [path, entry] : page) {
    if (!core::is_leaf_on_disk(entry) || core::state_of(entry) != core::PathState::current ||
        rules_.ignores(path, false))
      continue;
    const Content& known = entry.disk->state.content;
    const auto found = fs_->stat(path);
    if (found && !looks_like(*found, known)) count(reply_.replaced, path, known.size);
    if (!found && found.error().code == Error::Code::not_found)
      count(reply_.removed, path, known.size);
  }
  return {};
}

// Runs on a worker. Makes the copies of the last page, and reads the next one.
Status LossSurvey::read_disk() {
  for (const Copy& copy : std::exchange(copies_, {})) {
    const Status made = make_copy(copy);
    if (made || !fs_->stat(copy.path)) continue;
    if (has_made_aside_) aside_.discard(*fs_);  // the copies so far may have filled the disk
    return fail(Error::Code::refused,
                fmt::format("cannot keep a copy of {}/{}, so nothing was changed: {}; free some "
                            "disk space or move that file away, and try again",
                            options_.path, copy.path, made.error().message));
  }
  for (page_.clear(); walk_->current() && page_.size() < kLossesPage; walk_->advance())
    page_.push_back(*walk_->current());
  return page_.empty() && reply_.copies > 0 ? fs_->sync_all() : Status{};
}

void LossSurvey::judge(const WalkEntry& found) {
  const PathEntry entry = driver_.index().get(options_.id, found.path).value_or(PathEntry{});
  const Content live = entry.live ? entry.live->content : Content{};
  if (request_.command == LossCommand::restored) {
    if (!entry.live || looks_like(found.stat, live)) return;
    auto contents = contents_at_risk(*entry.live);
    if (!contents.empty() && found.stat.type == FileType::file)
      copies_.push_back({found.path, std::move(contents)});
  } else if (request_.command == LossCommand::revert) {
    if (entry.held != Held::unpublished || same_data(core::disk_state(entry).content, live)) return;
    copies_.push_back({found.path});
  } else if (request_.command == LossCommand::overwrite) {
    if (!reply_.has_history) copies_.push_back({found.path});
  } else if (looks_like(found.stat, core::disk_state(entry).content)) {
    return;  // a refill leaves this file, and sets the others aside by itself
  }
  count(core::exists(entry) ? reply_.replaced : reply_.removed, found.path,
        found.stat.fingerprint.size);
}

// An old copy with unknown contents becomes a conflict, and one of a protected version goes into
// the history. Returns the remaining contents, which the cluster knows but need not keep.
std::set<Hash128> LossSurvey::contents_at_risk(const Record& live) const {
  const auto rows =
      HistoryTable(driver_.index(), options_.id).list(live.path, false, "", kRowsKnownToConflicts);
  std::set<Hash128> contents{live.base};
  for (const HistoryRow& row : rows) contents.insert(row.record.content.hash);
  for (std::size_t i = 0; i < std::min(rows.size(), kRowsClaimedByHistory); ++i) {
    if (rows[i].is_protected) contents.erase(rows[i].record.content.hash);
  }
  contents.erase(live.content.hash);
  contents.erase(Hash128{});
  return contents;
}

void LossSurvey::count(PreviewGroup& group, const std::string& path, std::uint64_t bytes) {
  ++group.files;
  group.bytes += bytes;
  if (group.paths.size() < PreviewGroup::kMaxPaths) group.paths.push_back(path);
}

Status LossSurvey::make_copy(const Copy& copy) {
  if (!copy.contents.empty()) {
    const auto file = fs_->open(copy.path);
    if (!file) return std::unexpected(file.error());
    const auto hashed = (*file)->stat().and_then([&](const FileStat& stat) {
      return hash_untrusted(*fs_, **file, stat.fingerprint.size, *options_.key);
    });
    if (hashed && !copy.contents.contains(hashed->hash)) return {};
  }
  if (!has_store_) {
    if (const Status opened = fs_->open_store(options_.store_in_state_dir); !opened) return opened;
    has_store_ = true;
    has_made_aside_ = aside_.create(*fs_).has_value();
  }
  return aside_.copy(*fs_, copy.path, copy.path).transform([this] { ++reply_.copies; });
}

// False if the folder's mode or state keeps the command from changing any file. The files of a
// disposable folder are not worth a copy, and their names are secrets.
bool may_lose_files(LossCommand command, const LocalFolder& folder) {
  const FolderMode mode = folder.home.settings.mode;
  if (folder.runner->options().is_disposable()) return false;
  if (command == LossCommand::resume && !folder.runner->paused()) return false;
  if (command == LossCommand::restored) return mode == FolderMode::send_receive;
  if (command == LossCommand::revert) return mode == FolderMode::receive_only;
  if (command == LossCommand::refill) return mode != FolderMode::send_only;
  return mode != FolderMode::receive_only;
}

// False if `folder resume` would refuse the directory, or would not take its gaps for deletions.
bool would_publish(LossCommand command, Index& index, FileSystem& fs, const FolderRunner& runner) {
  if (runner.stopped().empty()) return false;
  const auto origin = tree_origin(index, fs, runner.options());
  return origin == TreeOrigin::known || (origin && command == LossCommand::accept_changes);
}

}  // namespace

Async<Result<LossesReply>> FolderCommands::losses(LossesRequest request) {
  const auto place = place_of(request.folder, request.path);
  if (!place) co_return std::unexpected(place.error());
  const FolderRunner& runner = *place->folder->runner;
  Result<std::shared_ptr<FileSystem>> fs = folders_.open_for_command(*place->folder, request.owner);
  if (!fs && fs.error().code == Error::Code::refused) co_return std::unexpected(fs.error());
  // The command itself explains what to do about a missing directory.
  if (!fs || !may_lose_files(request.command, *place->folder)) co_return LossesReply{};
  const auto open = runner.open();
  const bool is_open = open && open->fs->check_root();
  if (is_open) fs = open->fs;
  if (changes_other_servers(request.command)) {
    if (!would_publish(request.command, driver_.index(), **fs, runner)) co_return LossesReply{};
  } else if (const Status usable = is_open ? Status{} : runner.options().check_path(); !usable) {
    co_return fail(Error::Code::refused, usable.error().message);
  }
  LossSurvey survey(*this, request, runner.options(), *std::move(fs), is_open);
  co_return co_await survey.run(place->path);
}

}  // namespace syncline
