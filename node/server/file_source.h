#pragma once
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "storage/disk/file_system.h"

namespace syncline {

struct FoundFile {
  enum class Where : std::uint8_t { here, nowhere, unavailable } where = Where::unavailable;
  // Unavailable only because some members could not be asked. Other servers would know no more.
  bool minority_silent = false;
};
using FindAnswer = std::function<void(FoundFile)>;

// Supplies the files for GET /v1/fetch and for the web page.
class FileSource {
 public:
  virtual ~FileSource() = default;
  // Opens the local file if it is the newest known version. Thread-safe. Follows symlinks inside
  // the folder, and sets `path` to their target. After Error::not_found, find() may fetch the file.
  // Error::refused means that the path leads to no file of the folder.
  virtual Result<std::unique_ptr<File>> open(const std::string& folder, std::string& path) = 0;
  // Reads `size` of the kept bytes of a conflict's loser or a past version. Thread-safe.
  virtual Result<Bytes> read_kept(const std::string& folder, const Hash128& hash,
                                  std::uint64_t offset, std::size_t size) = 0;
  // Asks all members for the path and fetches it. Runs on the loop thread, and calls `answer` there
  // exactly once.
  virtual void find(const std::string& folder, const std::string& path, FindAnswer answer) = 0;
};

}  // namespace syncline
