#include "storage/watch/missing_contents.h"

namespace syncline {

constexpr std::size_t kFollowedContentsMax = 16'384;  // 4 MiB; estimates err by about 1 %

void MissingContents::add(const DiskState& file) {
  ++files_;
  const Hash128& hash = file.content.hash;
  if (sample_end_ && hash >= *sample_end_) return;
  const Identity identity{file.fingerprint.inode, file.fingerprint.size, file.fingerprint.mtime_ns};
  const auto [lost, is_new] = lost_.try_emplace(hash, Lost{identity, file.content.size});
  ++lost->second.files;
  ++sampled_;
  ++unfound_;
  if (!is_new) return;
  by_identity_.emplace(identity, hash);
  sizes_.insert(file.content.size);
  if (lost_.size() <= kFollowedContentsMax) return;
  const auto greatest = std::prev(lost_.end());
  sample_end_ = greatest->first;
  sampled_ -= greatest->second.files;
  forget(greatest);
}

std::optional<Hash128> MissingContents::renamed_to(const Fingerprint& fingerprint) const {
  const auto known = by_identity_.find({fingerprint.inode, fingerprint.size, fingerprint.mtime_ns});
  return known == by_identity_.end() ? std::nullopt : std::optional(known->second);
}

void MissingContents::found(const Hash128& hash) {
  if (const auto lost = lost_.find(hash); lost != lost_.end()) forget(lost);
}

void MissingContents::forget(std::map<Hash128, Lost>::iterator lost) {
  unfound_ -= lost->second.files;
  by_identity_.erase(lost->second.first);
  sizes_.erase(sizes_.find(lost->second.size));
  lost_.erase(lost);
}

}  // namespace syncline
