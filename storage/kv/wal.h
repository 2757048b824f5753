#pragma once
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "storage/kv/file.h"
#include "storage/kv/kv.h"

namespace syncline {

// The write-ahead log (FORMAT.md, "Log"): a sequence of files, each named after its first batch. It
// is never synced, and may speak of unsynced files. So it is replayed only in the boot that wrote
// it. Not thread-safe.
class Wal {
 public:
  // Passes this boot's consecutive batches above number `last` to `sink`, and advances `last`.
  // Deletes files that hold none of them. Fails with Error::invalid for a malformed batch with a
  // valid checksum, and with Error::unsupported for the log of a newer program.
  static Result<Wal> open(std::string directory, Bytes boot, std::uint64_t& last,
                          const std::function<void(KvBatch)>& sink);
  // Passes on the consecutive batches above number `last` that an earlier boot has left, as far as
  // they can be read. Call it before open(), which deletes them.
  static void read_lost(const std::string& directory, BytesView boot, std::uint64_t last,
                        const std::function<void(KvBatch)>& sink);
  static bool any(const std::string& directory);  // true if there are log files

  // After an error nothing is appended, and `number` can be retried. Fails with Error::refused
  // beyond the limits of KvBatch.
  Status append(std::uint64_t number, const KvBatch& batch);
  Status append(std::uint64_t number, const KvOverlay& batch);
  void rotate() { file_.reset(); }  // the next batch begins a new file
  // Forgets the files that hold no batch above `durable`. Returns their paths for the caller to
  // delete.
  std::vector<std::string> covered(std::uint64_t durable);

 private:
  struct Segment {
    std::string path;
    std::uint64_t last = 0;
  };
  template <class Batch>
  Status append_frame(std::uint64_t number, const Batch& batch);
  Wal(std::string directory, Bytes boot)
      : directory_(std::move(directory)), boot_(std::move(boot)) {}

  std::string directory_;
  Bytes boot_;
  std::vector<Segment> segments_;  // oldest first; an open file_ is the last one
  std::optional<LogFile> file_;
  std::uint64_t size_ = 0;  // bytes in file_
};

}  // namespace syncline
