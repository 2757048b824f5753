#pragma once
#include <map>

#include "protocol/control/usage.h"
#include "storage/index/history_table.h"

namespace syncline {

// Recognises uploads that an application has appended chunk by chunk. Such a file only grows, its
// versions follow each other quickly, and all but the last are multiples of one large size. Logs
// grow by odd amounts, and databases also change without growing.
class ChunkDetector {
 public:
  explicit ChunkDetector(const Index& index) : index_(index) {}

  // Give the rows in the order of the history, in which the newest version of a path comes first.
  void add(const HistoryRow& row);
  // Ends the search. Leaves out a folder with a single such file, because that may be chance. The
  // folders' names are not filled in.
  std::map<FolderId, ChunkedUploads> finish();

 private:
  // The versions of one file, read backwards from its last one.
  struct Growth {
    FolderId folder = 0;
    std::string path{};
    Content last{}, earliest{};
    std::uint64_t steps = 0;
    std::uint64_t chunk_bytes = 0;  // the greatest common divisor of all sizes but the last
    bool is_steady = true;
  };
  void begin_file(const HistoryRow& row);
  void end_file();

  const Index& index_;
  Growth file_;
  std::map<FolderId, ChunkedUploads> found_;
};

}  // namespace syncline
