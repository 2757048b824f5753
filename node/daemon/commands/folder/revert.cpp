#include "node/daemon/commands/folder/revert.h"

#include "node/daemon/folders/command_paths.h"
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

void revert_local_changes(const RevertRequest& request, const Folders& folders,
                          ReplicaDriver& driver, WorkScheduler& scheduler, ControlAnswer answer) {
  const auto whole = [](LocalFolder* folder) { return Target{folder, ""}; };
  const auto place = request.path.empty()
                         ? folders.named_or_only(request.folder).transform(whole)
                         : CommandPaths(driver, folders).pin(request.folder, request.path);
  if (!place) return answer(std::unexpected(place.error()));
  const FolderId id = place->folder->id();
  const auto revert = [&driver, id, path = place->path,
                       answer = std::move(answer)](std::uint64_t count) {
    if (count == 0)
      return answer(
          fail(Error::Code::not_found, "nothing was changed here that could be reverted"));
    const Status begun = driver.replica().revert(id, path, current_time());
    driver.post(Tick{});
    answer(begun.transform([count] { return ControlReply(RevertReply{count}); }));
  };
  const std::uint64_t in_folder = driver.index().counts(id).unpublished;
  if (place->path.empty() || in_folder == 0) return revert(in_folder);
  scheduler.run(
      "", Priority::ordinary,
      [index = IndexReader(driver.kv()), id, path = place->path] {
        return count_unpublished(index, id, path);
      },
      revert);
}

}  // namespace syncline
