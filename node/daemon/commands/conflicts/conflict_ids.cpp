#include "node/daemon/commands/conflicts/conflict_ids.h"

#include <algorithm>

namespace syncline {

static std::pair<std::string, ConflictKey> id_and_key(const Conflict& conflict) {
  return {conflict_id(conflict.loser), key_of_conflict(conflict)};
}

bool ConflictIds::load() {
  if (!std::exchange(is_listening_, true)) driver_.index().add_listener(*this);
  for (const auto& folder : folders_.all()) {
    Loading& loading = loading_[folder->id()];
    if (loading.is_done) continue;
    const auto slice = driver_.index().open_conflicts_after(folder->id(), loading.last.path,
                                                            loading.last.loser, kConflictSlice);
    for (const Conflict& conflict : slice) arrived_ms_.emplace(id_and_key(conflict), 0);
    loading.is_done = slice.size() < kConflictSlice;
    if (loading.is_done) continue;
    loading.last = key_of_conflict(slice.back());
    return false;
  }
  return true;
}

void ConflictIds::on_conflict_stored(const Conflict& conflict) {
  if (conflict.resolved) {
    arrived_ms_.erase(id_and_key(conflict));
  } else {
    arrived_ms_.emplace(id_and_key(conflict), current_time().wall_ms);
  }
}

std::vector<ConflictKey> ConflictIds::find(const std::string& prefix,
                                           const std::vector<FolderId>& folders) const {
  std::vector<ConflictKey> found;
  for (auto at = arrived_ms_.lower_bound({prefix, ConflictKey{}});
       at != arrived_ms_.end() && at->first.first.starts_with(prefix) && found.size() < 2; ++at) {
    const ConflictKey& key = at->first.second;
    if (std::ranges::count(folders, key.folder) > 0) found.push_back(key);
  }
  return found;
}

std::uint64_t ConflictIds::arrived_ms(const Conflict& conflict) const {
  const auto found = arrived_ms_.find(id_and_key(conflict));
  return found == arrived_ms_.end() ? 0 : found->second;
}

}  // namespace syncline
