#include "node/replica/observer/first_scan.h"

#include "protocol/rule.h"

namespace syncline::core {

constexpr std::size_t kMaxPrivateDirectories = 1 << 18;

// A folder that was restored from a backup has outdated files with recent ctimes. So does a new
// ephemeral node, whose files come from its image. Neither may win against the cluster's versions.
bool FirstScan::reads_old_copy() const {
  return folder_.was_never_scanned() &&
         (RULE(restored_folder_yields, folder_.index.is_old_copy(folder_.id)) ||
          RULE(image_yields, folder_.env.options.ephemeral));
}

bool FirstScan::may_be_renamed(const Observation& seen) const {
  return seen.state == Observation::State::present && seen.disk.content.kind == Kind::directory &&
         !folder_.policy.traits.modes && !folder_.scanned &&
         seen.disk.fingerprint.inode != disk_state(folder_.peek(seen.path)).fingerprint.inode;
}

bool FirstScan::prepare_for(const Observation& seen) {
  if (!may_be_renamed(seen)) return true;
  if (!private_directories_) {
    private_directories_.emplace();
    cursor_.emplace();
    tick();
  }
  return !is_preparing();
}

void FirstScan::tick() {
  constexpr std::uint32_t kOpenToAll = 0055;
  if (!cursor_ || !private_directories_) return;
  const auto page = folder_.index.below(folder_.id, "", *cursor_, kPageEntries);
  for (const auto& [path, entry] : page) {
    if (disk_kind(entry) != Kind::directory) continue;
    const DiskState state = disk_state(entry);
    if (state.fingerprint.is_known() && (state.content.mode & kOpenToAll) != kOpenToAll)
      private_directories_->emplace(state.fingerprint.inode, state);
  }
  if (page.size() < kPageEntries || private_directories_->size() >= kMaxPrivateDirectories)
    cursor_.reset();
  else
    cursor_ = page.back().first;
}

const DiskState* FirstScan::private_directory(const Observation& seen) const {
  if (!private_directories_ || !may_be_renamed(seen)) return nullptr;
  const auto found = private_directories_->find(seen.disk.fingerprint.inode);
  return found == private_directories_->end() ? nullptr : &found->second;
}

void FirstScan::on_scan_finished() {
  private_directories_.reset();
  cursor_.reset();
  if (!folder_.was_never_scanned()) return;
  folder_.env.save(FolderScope::scanned_key(folder_.id), "1");
  folder_.ledger.end_old_copy(folder_.id);
}

}  // namespace syncline::core
