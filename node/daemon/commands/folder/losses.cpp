#include "node/daemon/commands/folder/losses.h"

#include <fmt/format.h>
#include <sodium.h>
#include <spdlog/spdlog.h>

#include "node/daemon/folders/command_paths.h"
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
class LossSurvey : public std::enable_shared_from_this<LossSurvey> {
 public:
  LossSurvey(LossesRequest request, FolderOptions options, std::shared_ptr<FileSystem> fs,
             bool has_store, ReplicaDriver& driver, WorkScheduler& scheduler, ControlAnswer answer)
      : request_(std::move(request)),
        options_(std::move(options)),
        fs_(std::move(fs)),
        has_store_(has_store),
        driver_(driver),
        scheduler_(scheduler),
        answer_(std::move(answer)) {}

  void start(const std::string& subtree);

 private:
  struct Copy {
    std::string path;
    std::set<Hash128> contents{};  // the file is copied only if it has one of these; empty: any
  };
  template <class Work, class Then>
  void on_worker(Work work, Then then);
  void check_index(const std::string& after);
  void walk_disk();
  void judge(const WalkEntry& found);
  std::set<Hash128> contents_at_risk(const Record& live) const;
  void count(PreviewGroup& group, const std::string& path, std::uint64_t bytes);
  Status make_copy(const Copy& copy);
  void finish();

  const LossesRequest request_;
  const FolderOptions options_;
  const std::shared_ptr<FileSystem> fs_;
  bool has_store_;  // whether the store of `fs_` is open
  bool has_made_aside_ = false;
  ReplicaDriver& driver_;
  WorkScheduler& scheduler_;
  const ControlAnswer answer_;
  // The site must not guess this name, or it could plant a directory that discard() would empty.
  const SetAside aside_{
      fmt::format("replaced-{}{:09}", current_time().wall_ms, randombytes_uniform(1'000'000'000))};
  IgnoreRules rules_;
  std::optional<TreeWalk> walk_;
  std::vector<WalkEntry> page_;
  std::vector<Copy> copies_;  // of the last page
  LossesReply reply_;
};

// An error of `work` ends the survey.
template <class Work, class Then>
void LossSurvey::on_worker(Work work, Then then) {
  scheduler_.run("", Priority::bulk, std::move(work),
                 [self = shared_from_this(), then](const Status& done) {
                   if (!done) return self->answer_(std::unexpected(done.error()));
                   then();
                 });
}

void LossSurvey::start(const std::string& subtree) {
  reply_.has_history = driver_.replica().history_summary(options_.id).since_ms.has_value();
  const auto open = [this, subtree] {
    if (request_.command != LossCommand::refill)  // a refill also removes ignored files
      rules_ = IgnoreRules::parse(read_ignore_file(*fs_).value_or(""));
    return walk_.emplace(*fs_, subtree, &rules_).open();
  };
  on_worker(open, [this] {
    if (changes_other_servers(request_.command)) return check_index("");
    walk_disk();
  });
}

// Finds the cluster's files that have been changed or deleted on this disk.
void LossSurvey::check_index(const std::string& after) {
  const auto page = driver_.index().below(options_.id, "", after, kLossesPage);
  if (page.empty()) return finish();
  const auto check = [this, page] {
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
    return Status{};
  };
  on_worker(check, [this, last = page.back().first] { check_index(last); });
}

// Makes the copies of the last page, and reads the next one.
void LossSurvey::walk_disk() {
  const auto read = [this]() -> Status {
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
  };
  on_worker(read, [this] {
    if (page_.empty()) return finish();
    for (const WalkEntry& found : page_) {
      const bool is_leaf =
          found.stat.type == FileType::file || found.stat.type == FileType::symlink;
      if (found.state == WalkEntry::State::found && is_leaf) judge(found);
    }
    if (!request_.keep) copies_.clear();
    walk_disk();
  });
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

void LossSurvey::finish() {
  if (reply_.copies > 0) {
    reply_.directory = aside_.location(*fs_, options_.path);
    spdlog::info("{}: copied {} to {}", options_.path, counted(reply_.copies, "file"),
                 reply_.directory);
  }
  answer_(reply_);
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

Result<Folders::Location> place_of(const LossesRequest& request, const Folders& folders,
                                   ReplicaDriver& driver) {
  if (!request.path.empty())
    return CommandPaths(driver, folders).locate(request.folder, request.path);
  return folders.named_or_only(request.folder).transform([](LocalFolder* folder) {
    return Folders::Location{folder, ""};
  });
}

}  // namespace

void survey_losses(const LossesRequest& request, const Folders& folders, ReplicaDriver& driver,
                   WorkScheduler& scheduler, ControlAnswer answer) {
  const auto place = place_of(request, folders, driver);
  if (!place) return answer(std::unexpected(place.error()));
  const FolderRunner& runner = *place->folder->runner;
  Result<std::shared_ptr<FileSystem>> fs = folders.open_for_command(*place->folder, request.owner);
  if (!fs && fs.error().code == Error::Code::refused) return answer(std::unexpected(fs.error()));
  // The command itself explains what to do about a missing directory.
  if (!fs || !may_lose_files(request.command, *place->folder)) return answer(LossesReply{});
  const auto open = runner.open();
  const bool is_open = open && open->fs->check_root();
  if (is_open) fs = open->fs;
  if (changes_other_servers(request.command)) {
    if (!would_publish(request.command, driver.index(), **fs, runner)) return answer(LossesReply{});
  } else if (const Status usable = is_open ? Status{} : runner.options().check_path(); !usable) {
    return answer(fail(Error::Code::refused, usable.error().message));
  }
  std::make_shared<LossSurvey>(request, runner.options(), *std::move(fs), is_open, driver,
                               scheduler, std::move(answer))
      ->start(place->path);
}

}  // namespace syncline
