#pragma once
#include <map>
#include <string_view>
#include <utility>

#include "storage/index/view.h"

namespace syncline {

// Counts what is below *long* directories, whose paths have kPathHeadBytes or more.
//
// The keys of all paths with the same first kPathHeadBytes (their *head*) are ordered by hash, so
// no key range holds just one such directory. Without these counts, asking whether a new file has
// children would read all of its siblings. A head's entries are counted when it is first asked
// about. Only crowded heads are remembered, with one item for each directory. Not thread-safe.
class LongDirectories {
 public:
  struct Below {
    std::int64_t entries = 0;  // including tombstones
    std::int64_t live = 0;     // those that count for Index::has_live_child()
    std::int64_t on_disk = 0;
  };

  static bool is_long(std::string_view directory) { return directory.size() >= kPathHeadBytes; }

  // `directory` must be long, and `view` must show every change that on_entry() has been told of.
  Below below(const IndexView& view, FolderId folder, std::string_view directory);
  // Call for every change of an entry.
  void on_entry(FolderId folder, std::string_view path, const PathEntry& was, const PathEntry& is);

 private:
  using Head = std::pair<FolderId, Bytes>;
  using Counts = std::map<Bytes, Below>;  // by the part of the directory's key after the head

  static void add(Counts& counts, std::string_view path, const PathEntry& entry, int sign);

  std::map<Head, Counts> heads_;
};

}  // namespace syncline
