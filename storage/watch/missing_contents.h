#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>

#include "storage/disk/disk_state.h"

namespace syncline {

// Counts the files that a scan misses and whose content is under no other name either. Of many
// contents it follows a sample, which is chosen by hash, and estimates. One thread.
class MissingContents {
 public:
  // Notes a missing file. Call it before the other functions.
  void add(const DiskState& file);
  // True if a file of this size may hold a missing content.
  bool wants(std::uint64_t size) const { return sizes_.contains(size); }
  // Returns the content of the missing file that was renamed to one with this fingerprint.
  std::optional<Hash128> renamed_to(const Fingerprint& fingerprint) const;
  // Notes that the folder still holds this content.
  void found(const Hash128& hash);
  // Returns the number of missing files whose content was not found.
  std::uint64_t gone() const { return sampled_ == 0 ? 0 : files_ * unfound_ / sampled_; }

 private:
  using Identity = std::tuple<std::uint64_t, std::uint64_t, std::int64_t>;  // inode, size, mtime
  struct Lost {
    Identity first;
    std::uint64_t size = 0, files = 0;
  };
  void forget(std::map<Hash128, Lost>::iterator lost);

  std::map<Hash128, Lost> lost_;
  std::map<Identity, Hash128> by_identity_;
  std::multiset<std::uint64_t> sizes_;
  std::optional<Hash128> sample_end_;  // only lesser hashes are followed
  std::uint64_t files_ = 0, sampled_ = 0, unfound_ = 0;
};

}  // namespace syncline
