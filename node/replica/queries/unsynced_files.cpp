#include "node/replica/queries/unsynced_files.h"

namespace syncline::core {

void UnsyncedFiles::add(const PathKey& key) {
  const PathEntry entry = ledger_.get(key.folder, key.path);
  if (!entry.disk) return;
  File& file = files_[key];
  file = {entry.disk->state, file.refetched};
}

void UnsyncedFiles::on_read(const PathKey& key, const DiskState& known,
                            const Result<Hash128>& found) {
  const auto it = files_.find(key);
  Tree* tree = find_tree(trees_, key.folder);
  if (!tree || it == files_.end() || it->second.rewritten != 0 || it->second.state != known) return;
  if (!found &&
      (found.error().code == Error::Code::busy || found.error().code == Error::Code::not_found))
    return;
  if (found == known.content.hash) return void(files_.erase(it));
  // Our own version may be nowhere else, and the page cache still has it whole.
  const auto live = ledger_.get(key.folder, key.path).live;
  if (live && !ledger_.members.is_own(live->dot) && !std::exchange(it->second.refetched, true))
    return void(tree->repair(key.path, known, found.value_or(Hash128{})));
  tree->report(key.path, "a disk error has lost a part of this file: upload it again");
}

bool UnsyncedFiles::is_durable(const PathKey& key, Durability::Ticket ticket) {
  if (!durability_.is_durable(ticket)) return false;
  const auto it = files_.find(key);
  if (it == files_.end()) return true;
  File& file = it->second;
  if (file.rewritten == 0) {
    const PathEntry entry = ledger_.get(key.folder, key.path);
    if (entry.disk && (!shows_version(entry) || entry.disk->state == file.state)) return false;
    file.rewritten = durability_.request();
  }
  if (!durability_.is_durable(file.rewritten)) return false;
  files_.erase(it);
  return true;
}

bool UnsyncedFiles::can_become_durable(FolderId folder) const {
  const Tree* tree = find_tree(trees_, folder);
  return tree && (!tree->folder().stopped() || tree->folder().paused);
}

}  // namespace syncline::core
