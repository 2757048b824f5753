#pragma once
#include <map>

#include "node/replica/contents/contents.h"

namespace syncline::core {

// Makes sure that the contents which a purge has released really leave the disk. Deleting them can
// fail, for example on a read-only disk. So they stay in a list, which survives a restart, and are
// deleted again until a look at the disk no longer finds them.
class ErasedContents {
 public:
  ErasedContents(FolderScope& folder, Contents& contents);

  // Call save() before the step ends.
  void add(const Content& content);
  void save();
  bool empty() const { return sizes_.empty(); }
  std::size_t size() const { return sizes_.size(); }
  // True if the caller must add no further page, so that the list stays bounded.
  bool is_full() const { return sizes_.size() >= kPageEntries; }

  void tick();
  std::uint64_t next_tick_ms() const { return empty() || is_checking_ ? kNever : check_ms_; }

 private:
  void on_checked(const std::vector<Hash128>& checked, const std::vector<Hash128>& found);

  FolderScope& folder_;
  Contents& contents_;
  const std::string key_;
  std::map<Hash128, std::uint64_t> sizes_;  // in bytes
  std::uint64_t check_ms_ = 0, pause_ms_ = kMinRetryMs;
  bool is_checking_ = false;
};

}  // namespace syncline::core
