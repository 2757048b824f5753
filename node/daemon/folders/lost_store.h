#pragma once
#include "node/folder/folder_slots.h"
#include "storage/index/index.h"

namespace syncline {

// Notices that a folder's store lacks the past versions that the index lists. That happens when the
// folder moves to another path or disk. Loop thread; the caller commits the index.
class LostStore {
 public:
  // Call whenever the folder at `path` has been opened.
  void on_opened(Index& index, FolderId id, const std::string& path, const OpenFolder& folder);
  // Returns a line for `status`, or "" once the files are there or have expired.
  std::string problem(Index& index, const OpenFolder& folder) const;
  // Ends the problem for good, if there is one.
  void give_up(Index& index);

 private:
  bool lacks_all(Index& index, const OpenFolder& folder) const;
  void save(Index& index, std::uint64_t since_ms) const;

  FolderId id_ = 0;
  std::string store_, former_store_;
  std::vector<Content> missing_;  // a sample
};

}  // namespace syncline
