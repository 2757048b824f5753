#include "node/folder/store_cleanup.h"

#include <spdlog/spdlog.h>

#include <set>

#include "protocol/limits.h"
#include "protocol/text/plural.h"
#include "storage/folder/history_files.h"
#include "storage/folder/version_files.h"
#include "storage/index/history_table.h"

namespace syncline {

// True if a visible file has this content. The index alone cannot tell, because the file may have
// changed while the node was down.
static bool is_in_tree(const Index& index, FolderId id, Folder& folder, const Hash128& hash) {
  constexpr std::size_t paths_tried = 4;
  for (const std::string& path : index.paths_with(id, hash, paths_tried)) {
    const auto entry = index.get(id, path);
    if (!entry || !entry->disk) continue;
    const std::vector<bool> unchanged = folder.are_unchanged({{path, entry->disk->state}});
    if (unchanged.front()) return true;
  }
  return false;
}

void undo_forgotten_applies(const Index& index, FolderId id, Folder& folder) {
  const std::size_t undone = folder.undo_forgotten([&](const std::string& path) -> std::uint64_t {
    const auto entry = index.get(id, path);
    const bool has_file = entry && entry->disk && entry->disk->state.content.kind == Kind::file;
    return has_file ? entry->disk->state.fingerprint.inode : 0;
  });
  if (undone > 0)
    spdlog::info("reset {} to the state at the last sync before the power loss",
                 counted(undone, "file"));
}

void clean_store(const FolderContext& context, Folder& folder) {
  const Index& index = context.index;
  const FolderId id = context.options.id;
  std::set<Hash128> wanted;
  for (const std::string& path : index.pending(id, "", limits::staged_parts)) {
    const auto entry = index.get(id, path);
    if (entry && entry->live) wanted.insert(entry->live->content.hash);
  }
  if (index.is_recovering(id)) undo_forgotten_applies(index, id, folder);
  // A restored snapshot of a disk in use can have incomplete files, just as after a power loss.
  const bool recovering = index.is_recovering(id) || index.is_old_copy(id);
  folder.clean_staging([&](const Hash128& hash) { return wanted.contains(hash); });
  // Report applications' writes to replaced files now. They may be incomplete, and only during the
  // recovery are they published with so early a date that they lose to the peers' versions. There
  // is no need to wait for their writers, because no process has survived the power loss.
  if (recovering) {
    for (OrphanedWrite& write : folder.settle_retired(true))
      context.tell(OrphanedWriteFound{id, std::move(write)});
  }
  const HistoryTable history(context.index, id);
  KeptFound orphaned{id, {}};
  for (const Hash128& hash : folder.versions().list().value_or(std::vector<Hash128>{})) {
    if (index.conflict_needs(hash)) continue;
    if (!recovering && is_in_tree(index, id, folder, hash)) {
      // Errors are ignored, because the file then stays where it is, and the next start tries
      // again.
      if (history.keeps(hash)) {
        (void)folder.history().take_from_versions(hash);
      } else {
        (void)folder.versions().drop(hash);
      }
    } else if (folder.versions().has(hash, recovering)) {
      orphaned.contents.push_back(hash);
    }
  }
  if (orphaned.contents.empty()) return;
  spdlog::info("keeping {} in the history directory that no open conflict needs",
               counted(orphaned.contents.size(), "file"));
  context.tell(std::move(orphaned));
}

}  // namespace syncline
