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

PurgeInspector::PurgeInspector(const CommandContext& context) : CommandContext(context) {
  links_.on_purge_message = std::bind_front(&PurgeInspector::on_message, this);
}

bool PurgeInspector::ask(const NodeId& member, const PurgeQuery& query) {
  if (member != home_.identity.node) return links_.send_purge_message(member, query);
  on_message(member, query);
  return true;
}

void PurgeInspector::on_message(const NodeId& peer, const PurgeMessage& message) {
  if (const auto* query = std::get_if<PurgeQuery>(&message))
    return work_.keep(answer(peer, *query));
  for (PurgeRun* run : listeners)
    run->on_answer(peer, std::get<PurgeAnswer>(message), current_time());
  work_.wake_in({});
}

Async<bool> PurgeInspector::answer(NodeId member, PurgeQuery purge) {
  PurgeAnswer reply{purge.ordered, {}};
  Remainder& left = reply.remainder;
  if (purge.pattern.empty() || purge.ordered != Hlc{}) left = co_await inspect_path(purge);
  if (!purge.pattern.empty() && left.what == Remainder::What::nothing) {
    left = co_await inspect_pattern(purge);
    // Release 1.7.1 can still connect, and skips the pattern. So the answer repeats the pattern, to
    // show that it was searched for.
    if (left.what == Remainder::What::nothing) left.path = purge.pattern;
  }
  if (member != home_.identity.node) co_return links_.send_purge_message(member, reply);
  on_message(member, reply);
  co_return true;
}

// The node no longer touches a folder that was removed, so only an administrator can erase it.
Async<Remainder> PurgeInspector::inspect_former_store(FolderId folder) {
  const std::string store = LostStore::last_place(driver_.index(), folder);
  if (store.empty()) co_return {};
  ++running_;
  const bool is_gone = co_await on_worker(Priority::ordinary, [&] {
    std::error_code error;
    return std::filesystem::status(store, error).type() == std::filesystem::file_type::not_found;
  });
  --running_;
  co_return is_gone ? Remainder{} : Remainder{Remainder::What::removed_folder, store};
}

// The search may read the whole disk. Meanwhile the asker repeats its query, and sees the progress.
Async<Remainder> PurgeInspector::inspect_pattern(const PurgeQuery& purge) {
  using What = Remainder::What;
  if (searched_) co_return {What::unfinished, "", *searched_};
  const LocalFolder* folder = folders_.find(purge.folder);
  if (!folder || folder->home.removing) co_return co_await inspect_former_store(purge.folder);
  const auto open = folder->runner->open();
  if (!open) co_return {What::stopped};
  const auto search = [&, &searched = searched_.emplace(0), index = IndexReader(driver_.kv())] {
    return find_unsynced_matches(*open->fs, index, purge.folder, purge.pattern, searched);
  };
  const std::vector<std::string> found = co_await on_worker(Priority::ordinary, search);
  searched_.reset();
  // The other files are uploads that are not published yet.
  for (const std::string& path : found) {
    if (!path.ends_with('/') && is_ignored_as(purge.folder, path, Kind::file))
      co_return {What::ignored_copy, path};
  }
  for (const std::string& path : found)
    if (path.ends_with('/')) co_return {What::ignored_copy, path};
  co_return {found.size() < kMaxUnsyncedMatches ? What::nothing : What::unfinished};
}

bool PurgeInspector::is_ignored_as(FolderId folder, const std::string& path, Kind kind) const {
  return driver_.replica().explain(folder, path, kind, current_time()).reason ==
         PathReason::ignored;
}

Async<Remainder> PurgeInspector::inspect_path(const PurgeQuery& purge) {
  using What = Remainder::What;
  if (running_ >= kMaxPurgeInspections) co_return {What::unfinished};
  const LocalFolder* folder = folders_.find(purge.folder);
  if (!folder || folder->home.removing) co_return co_await inspect_former_store(purge.folder);
  if (!driver_.problem().empty()) co_return {What::stopped};
  const Remainder known = driver_.replica().purge_remainder(purge);
  if (known.what != What::nothing) co_return known;
  const auto open = folder->runner->open();
  if (!open) co_return {What::stopped};
  // Nobody expects a purge of the whole folder to remove its caches and other ignored files.
  const bool is_part = !purge.path.empty();
  // A deleted directory stays on a disk on which it has ignored files.
  const PathEntry top =
      is_part ? driver_.index().get(purge.folder, purge.path).value_or(PathEntry{}) : PathEntry{};
  const bool is_left_over = !core::exists(top) && core::disk_kind(top) == Kind::directory;
  const bool is_ignored =
      is_part && (is_left_over || is_ignored_as(purge.folder, purge.path, Kind::file) ||
                  is_ignored_as(purge.folder, purge.path, Kind::directory));
  const auto look = [&, root = folder->path(), index = IndexReader(driver_.kv()),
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
  ++running_;
  const StoreLeftovers found = co_await on_worker(Priority::ordinary, look);
  --running_;
  // A version that was replaced after the purge is on its way into the history, and may stay.
  const HistoryTable history(driver_.index(), purge.folder);
  const auto must_go = [&](const Hash128& hash) {
    return !history.keeps(hash) && !driver_.index().conflict_needs(hash);
  };
  const auto left = static_cast<std::uint64_t>(std::ranges::count_if(found.retired, must_go));
  if (left == 0) co_return found.remainder;
  co_return {What::undeleted, "", known.erased - std::min(known.erased, left)};
}

}  // namespace syncline
