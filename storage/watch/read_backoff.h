#pragma once
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>

namespace syncline {

// Exponential back-off for large files that keep changing. Every read covers the whole file, so an
// upload of 100 MB appended in 100 chunks would cost 5 GB of reading. After the first few reads,
// the next one waits until the file has been changing for twice as long (at most a minute more), or
// until the changes stop. Bounded. Time is passed in. One thread.
class ReadBackoff {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // A worker has read, or begun to read, a file of `bytes` at `path`.
  void was_read(const std::string& path, std::uint64_t bytes, TimePoint now);
  // Notes a write. `closed_bytes` is the file's size if the writer has closed the file. Returns
  // when to read the file if no other write follows; `now` for most files.
  TimePoint was_written(const std::string& path, std::optional<std::uint64_t> closed_bytes,
                        TimePoint now);
  // True if the last read found a large file at `path`.
  bool is_large(const std::string& path) const { return files_.contains(path); }
  // Another file, or none, is at `path` now.
  void forget(const std::string& path) { files_.erase(path); }

 private:
  // Follows the sizes of a file that may be an upload in chunks. Until its last chunk has been
  // read, the other servers serve a part of the file as if it were the whole.
  struct Chunks {
    std::uint64_t file_bytes = 0, last_bytes = 0;  // `last_bytes` were appended most recently
    std::uint64_t usual_bytes = 0;                 // a size that was appended twice in a row
    bool may_be_complete = false;
    void closed_at(std::uint64_t bytes);
  };
  struct Streak {
    TimePoint began, last_read, last_write;
    Chunks chunks{};
    TimePoint::duration longest_gap{};  // Between two writes.
    unsigned reads = 0;
  };

  std::unordered_map<std::string, Streak> files_;
};

}  // namespace syncline
