#include "node/daemon/commands/folder/folder_commands.h"

#include "node/replica/base/entries.h"

namespace syncline {

// Runs on a worker.
static std::uint64_t count_unpublished(const IndexReader& index, FolderId folder,
                                       const std::string& path) {
  const auto top = index.get(folder, path);
  std::uint64_t count = top && top->held == Held::unpublished ? 1 : 0;
  for (std::string after;;) {
    const auto page = index.below(folder, path, after, core::kPageEntries);
    if (page.empty()) return count;
    for (const auto& [below, entry] : page) count += entry.held == Held::unpublished ? 1 : 0;
    after = page.back().first;
  }
}

// An empty path stands for the whole folder.
Result<Folders::Location> FolderCommands::place_of(const std::string& folder,
                                                   const std::string& path) const {
  if (!path.empty()) return paths().locate(folder, path);
  return folders_.named_or_only(folder).transform(
      [](LocalFolder* whole) { return Folders::Location{whole, ""}; });
}

AsyncReply FolderCommands::revert(RevertRequest request) {
  const auto place = place_of(request.folder, request.path);
  if (!place) co_return std::unexpected(place.error());
  const FolderId id = place->folder->id();
  std::uint64_t count = driver_.index().counts(id).unpublished;
  if (!place->path.empty() && count > 0) {
    const IndexReader index(driver_.kv());
    count = co_await on_worker(Priority::ordinary,
                               [&] { return count_unpublished(index, id, place->path); });
  }
  if (count == 0)
    co_return fail(Error::Code::not_found, "nothing was changed here that could be reverted");
  const Status begun = driver_.replica().revert(id, place->path, current_time());
  driver_.post(Tick{});
  co_return begun.transform([count] { return ControlReply(RevertReply{count}); });
}

}  // namespace syncline
