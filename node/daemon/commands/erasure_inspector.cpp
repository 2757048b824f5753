#include "node/daemon/commands/erasure_inspector.h"

#include <filesystem>

#include "protocol/subtree.h"
#include "storage/folder/names.h"
#include "storage/folder/set_aside.h"
#include "storage/index/history_table.h"

namespace syncline {
namespace {

constexpr std::size_t kMaxErasureInspections = 8;  // a peer can ask as often as it likes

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

}  // namespace

// The node no longer touches a folder that was removed, so only an administrator can erase it.
void ErasureInspector::inspect_former_store(FolderId folder, Done done) {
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

void ErasureInspector::inspect(const ErasureQuery& purge, Done done) {
  using What = Remainder::What;
  if (running_ >= kMaxErasureInspections) return done({What::unfinished});
  const LocalFolder* folder = folders_.find(purge.folder);
  if (!folder || folder->home.removing) return inspect_former_store(purge.folder, std::move(done));
  if (!driver_.problem().empty()) return done({What::stopped});
  if (Remainder known = driver_.replica().purge_remainder(purge); known.what != What::nothing)
    return done(std::move(known));
  const auto open = folder->runner->open();
  if (!open) return done({What::stopped});
  const auto look = [open, root = folder->path(), path = purge.path,
                     former = LostStore::former_places(driver_.index(), purge.folder),
                     present = LostStore::last_place(driver_.index(), purge.folder)] {
    StoreLeftovers found = find_leftovers(*open->fs, root, path);
    if (found.remainder.what == What::nothing)
      found.remainder = find_former_history(former, present);
    return found;
  };
  const auto judge = [this, id = purge.folder, done](const StoreLeftovers& found) {
    --running_;
    // A version that was replaced after the purge is on its way into the history, and may stay.
    const HistoryTable history(driver_.index(), id);
    const auto may_stay = [&](const Hash128& hash) {
      return history.keeps(hash) || driver_.index().conflict_needs(hash);
    };
    done(std::ranges::all_of(found.retired, may_stay) ? found.remainder
                                                      : Remainder{What::undeleted});
  };
  ++running_;
  scheduler_.run("", Priority::ordinary, look, judge);
}

}  // namespace syncline
