#pragma once
#include <chrono>
#include <cstdint>
#include <string>
#include <unordered_map>

namespace syncline {

// Exponential back-off for large files that keep changing. Every read covers the whole file, so an
// upload of 100 MB appended in 100 chunks would cost 5 GB of reading. After the first few reads,
// the next one waits until the file has been changing for twice as long (at most a minute more), or
// until the changes stop. A smaller file, such as a log, counts as large once it has kept growing
// for so long that its reads have added up. Bounded. Time is passed in. One thread.
class ReadBackoff {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // A worker has read, or begun to read, a file of `bytes` at `path`.
  void was_read(const std::string& path, std::uint64_t bytes, TimePoint now);
  // Notes a write. Returns when to read the file if no other write follows; `now` for most files.
  TimePoint was_written(const std::string& path, TimePoint now);
  // True if the last read found a large file at `path`.
  bool is_large(const std::string& path) const { return files_.contains(path); }
  // Another file, or none, is at `path` now.
  void forget(const std::string& path) { files_.erase(path); }

 private:
  struct Streak {
    TimePoint began, last_read, last_write;
    TimePoint::duration longest_gap{};  // Between two writes.
    unsigned reads = 0;
  };
  // The reads of a smaller file since it has been growing without a pause.
  struct Growth {
    TimePoint last_read{};
    std::uint64_t size = 0, read_bytes = 0;
  };
  bool keeps_growing(const std::string& path, std::uint64_t bytes, TimePoint now);

  std::unordered_map<std::string, Streak> files_;
  std::unordered_map<std::string, Growth> growing_;
};

}  // namespace syncline
