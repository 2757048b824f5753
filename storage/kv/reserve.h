#pragma once
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>

#include "protocol/error.h"

namespace syncline {

// Disk space that the store holds back for itself, in files `reserve-NUMBER` of its directory.
// When another program has filled the disk, each of them frees some blocks and an inode.
// Thread-safe.
class Reserve {
 public:
  explicit Reserve(std::string directory);

  // Makes the missing files, if the disk has space for twice as many. The reserve follows
  // `database_bytes`, the size of the pages in use, so surplus files are removed. A failure only
  // leaves the reserve smaller.
  void refill(std::uint64_t database_bytes);
  // Calls `write`, and again with more space for as long as it fails with Error::full. Leaves the
  // last files to spend_on_start().
  template <class Write>
  auto spend_on(Write write) {
    return spend_down_to(kFilesForStart, write);
  }
  // The same for a write without which the node cannot start, and so cannot be told to free space.
  template <class Write>
  auto spend_on_start(Write write) {
    return spend_down_to(0, write);
  }

 private:
  static constexpr std::size_t kFilesForStart = 2;

  template <class Write>
  auto spend_down_to(std::size_t files, Write& write) {
    auto written = write();
    while (!written && written.error().code == Error::Code::full && release(files))
      written = write();
    return written;
  }
  bool release(std::size_t kept_files);  // returns false if no more than that many are left
  std::string path_of(std::size_t file) const;

  const std::string directory_;
  std::mutex mutex_;
  std::size_t files_ = 0;  // they are numbered from 0
};

}  // namespace syncline
