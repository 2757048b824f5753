#include "node/daemon/commands/purge/purge_inspector.h"

#include <filesystem>

#include "node/daemon/commands/purge/ignored_matches.h"
#include "node/replica/base/entries.h"
#include "protocol/subtree.h"
#include "storage/folder/names.h"
#include "storage/folder/set_aside.h"
#include "storage/index/history_table.h"

namespace syncline {
namespace {

constexpr std::size_t kMaxPurgeInspections = 8;  // a peer can ask as often as it likes

struct StoreLeftovers {
  Remainder remainder{};
  // The contents of the files that have just been taken out of the folder, at or below the path.
  std::vector<Hash128> retired{};
};

// A store outside the folder cannot be listed through the FileSystem. Only the names are used.
Result<std::vector<DirectoryItem>> list_store(FileSystem& fs) {
  const std::string store = fs.store_path();
  if (store.empty()) return fs.list(kOwnDirectory);
  std::vector<DirectoryItem> items;
  std::error_code error;
  for (std::filesystem::directory_iterator at(store, error), end; !error && at != end;
       at.increment(error))
    items.push_back({at->path().filename().string(), FileType::directory});
  if (error) return fail(Error::Code::io, error.message());
  return items;
}

// Runs on a worker.
StoreLeftovers find_leftovers(FileSystem& fs, const std::string& root, const std::string& path) {
  const auto store = list_store(fs);
  const auto staging = fs.list(folder_names::kStaging);
  if (!store || (!staging && staging.error().code != Error::Code::not_found))
    return {{Remainder::What::undeleted}};
  StoreLeftovers found;
  for (const DirectoryItem& item : *store) {
    const SetAside aside(item.name);
    if (!aside.has(fs, path)) continue;
    found.remainder = {Remainder::What::recovery_copy, aside.location(fs, root) + '/' + path};
    return found;
  }
  for (const DirectoryItem& item : staging.value_or(std::vector<DirectoryItem>{})) {
    const auto name = folder_names::parse(item.name);
    if (!name || name->what != folder_names::Found::What::swap) continue;
    if (name->swap.path.empty() || is_at_or_below(name->swap.path, path))
      found.retired.push_back(name->swap.old_hash);
  }
  return found;
}

// Runs on a worker. A former path may lead to the present store, as after a disk was mounted there.
Remainder find_former_history(const std::vector<std::string>& former, const std::string& present) {
  for (const std::string& store : former) {
    std::error_code error;
    if (std::filesystem::exists(store + "/history", error) &&
        !std::filesystem::equivalent(store, present, error))
      return {Remainder::What::recovery_copy, store + "/history"};
  }
  return {};
}

// Runs on a worker. Returns a file at or below the path, or a path that cannot be examined with a
// '/' appended, or "".
std::string first_file_on_disk(FileSystem& fs, const std::string& top) {
  for (std::vector<std::string> paths{top}; !paths.empty();) {
    std::string path = std::move(paths.back());
    paths.pop_back();
    const auto stat = fs.stat(path);
    if (!stat && stat.error().code != Error::Code::not_found) return path + '/';
    if (stat && stat->type == FileType::file) return path;
    if (!stat || stat->type != FileType::directory) continue;
    const auto items = fs.list(path);
    if (!items) return path + '/';
    for (const DirectoryItem& item : *items) paths.push_back(path + '/' + item.name);
  }
  return {};
}

// Runs on a worker. The node does not notice when an ignored file is deleted, nor does it pass that
// on. Of a directory that is synced, only the files that were synced once are looked for.
std::string first_ignored_copy(FileSystem& fs, const IndexReader& index, const PurgeQuery& purge) {
  for (std::string after;;) {
    const auto page = index.below(purge.folder, purge.path, after, core::kPageEntries);
    if (page.empty()) return {};
    for (const auto& [path, entry] : page) {
      if (entry.held != Held::ignored || core::disk_kind(entry) != Kind::file) continue;
      if (std::string found = first_file_on_disk(fs, path); !found.empty()) return found;
    }
    after = page.back().first;
  }
}

}  // namespace

// The node no longer touches a folder that was removed, so only an administrator can erase it.
void PurgeInspector::inspect_former_store(FolderId folder, Done done) {
  const std::string store = LostStore::last_place(driver_.index(), folder);
  if (store.empty()) return done({});
  const auto is_gone = [store] {
    std::error_code error;
    return std::filesystem::status(store, error).type() == std::filesystem::file_type::not_found;
  };
  ++running_;
  scheduler_.run("", Priority::ordinary, is_gone, [this, store, done](bool gone) {
    --running_;
    done(gone ? Remainder{} : Remainder{Remainder::What::removed_folder, store});
  });
}

void PurgeInspector::inspect(const PurgeQuery& purge, Done done) {
  if (purge.pattern.empty()) return inspect_path(purge, std::move(done));
  // Release 1.7.1 can still connect, and skips the pattern. So the answer repeats the pattern, to
  // show that it was searched for.
  const auto answer = [pattern = purge.pattern, done = std::move(done)](Remainder remainder) {
    if (remainder.what == Remainder::What::nothing) remainder.path = pattern;
    done(std::move(remainder));
  };
  if (purge.ordered == Hlc{}) return inspect_pattern(purge, answer);
  inspect_path(purge, [this, purge, answer](Remainder remainder) {
    if (remainder.what != Remainder::What::nothing) return answer(std::move(remainder));
    inspect_pattern(purge, answer);
  });
}

// The search may read the whole disk. Meanwhile the asker repeats its query, and sees the progress.
void PurgeInspector::inspect_pattern(const PurgeQuery& purge, Done done) {
  using What = Remainder::What;
  if (searched_) return done({What::unfinished, "", *searched_});
  const LocalFolder* folder = folders_.find(purge.folder);
  if (!folder || folder->home.removing) return inspect_former_store(purge.folder, std::move(done));
  const auto open = folder->runner->open();
  if (!open) return done({What::stopped});
  searched_ = std::make_shared<std::atomic<std::uint64_t>>(0);
  const auto search = [open, purge, searched = searched_, index = IndexReader(driver_.kv())] {
    return find_unsynced_matches(*open->fs, index, purge.folder, purge.pattern, *searched);
  };
  // The other files are uploads that are not published yet.
  const auto judge = [this, id = purge.folder, done](const std::vector<std::string>& found) {
    searched_.reset();
    const auto ignored = std::ranges::find_if(found, [&](const std::string& path) {
      return !path.ends_with('/') && is_ignored_as(id, path, Kind::file);
    });
    if (ignored != found.end()) return done({What::ignored_copy, *ignored});
    const auto closed =
        std::ranges::find_if(found, [](const std::string& path) { return path.ends_with('/'); });
    if (closed != found.end()) return done({What::ignored_copy, *closed});
    done({found.size() < kMaxUnsyncedMatches ? What::nothing : What::unfinished});
  };
  scheduler_.run("", Priority::ordinary, search, judge);
}

bool PurgeInspector::is_ignored_as(FolderId folder, const std::string& path, Kind kind) const {
  return driver_.replica().explain(folder, path, kind, current_time()).reason ==
         PathReason::ignored;
}

void PurgeInspector::inspect_path(const PurgeQuery& purge, Done done) {
  using What = Remainder::What;
  if (running_ >= kMaxPurgeInspections) return done({What::unfinished});
  const LocalFolder* folder = folders_.find(purge.folder);
  if (!folder || folder->home.removing) return inspect_former_store(purge.folder, std::move(done));
  if (!driver_.problem().empty()) return done({What::stopped});
  const Remainder known = driver_.replica().purge_remainder(purge);
  if (known.what != What::nothing) return done(known);
  const auto open = folder->runner->open();
  if (!open) return done({What::stopped});
  // Nobody expects a purge of the whole folder to remove its caches and other ignored files.
  const bool is_part = !purge.path.empty();
  // A deleted directory stays on a disk on which it has ignored files.
  const PathEntry top =
      is_part ? driver_.index().get(purge.folder, purge.path).value_or(PathEntry{}) : PathEntry{};
  const bool is_left_over = !core::exists(top) && core::disk_kind(top) == Kind::directory;
  const bool is_ignored =
      is_part && (is_left_over || is_ignored_as(purge.folder, purge.path, Kind::file) ||
                  is_ignored_as(purge.folder, purge.path, Kind::directory));
  const auto look = [open, root = folder->path(), purge, is_part, is_ignored,
                     index = IndexReader(driver_.kv()),
                     former = LostStore::former_places(driver_.index(), purge.folder),
                     present = LostStore::last_place(driver_.index(), purge.folder)] {
    StoreLeftovers found = find_leftovers(*open->fs, root, purge.path);
    if (found.remainder.what == What::nothing)
      found.remainder = find_former_history(former, present);
    if (found.remainder.what != What::nothing || !is_part) return found;
    const std::string copy = is_ignored ? first_file_on_disk(*open->fs, purge.path)
                                        : first_ignored_copy(*open->fs, index, purge);
    if (!copy.empty()) found.remainder = {What::ignored_copy, copy};
    return found;
  };
  const auto judge = [this, id = purge.folder, erased = known.erased,
                      done](const StoreLeftovers& found) {
    --running_;
    // A version that was replaced after the purge is on its way into the history, and may stay.
    const HistoryTable history(driver_.index(), id);
    const auto must_go = [&](const Hash128& hash) {
      return !history.keeps(hash) && !driver_.index().conflict_needs(hash);
    };
    const auto left = static_cast<std::uint64_t>(std::ranges::count_if(found.retired, must_go));
    done(left == 0 ? found.remainder
                   : Remainder{What::undeleted, "", erased - std::min(erased, left)});
  };
  ++running_;
  scheduler_.run("", Priority::ordinary, look, judge);
}

}  // namespace syncline
