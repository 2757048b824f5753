#pragma once
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "storage/disk/file_system.h"

namespace syncline {

// An open file of the folder. It stays the same version even if its path is replaced.
struct OpenedFile {
  std::unique_ptr<File> file;
  FileStat stat;
  // Quoted, and equal on all members. Weak (W/) if the file is too new to trust its hash.
  std::string etag;
  // The file and the directories above it, as far as their modes keep some users out.
  std::vector<FileStat> restrictions{};
};

struct FoundFile {
  enum class Where : std::uint8_t { here, nowhere, unavailable } where = Where::unavailable;
  std::string reason;  // one line, if unavailable
  // Unavailable only because some members could not be asked. Other servers would know no more.
  bool minority_silent = false;
};
using FindAnswer = std::function<void(FoundFile)>;

// Supplies the files for GET /v1/file.
class FileSource {
 public:
  virtual ~FileSource() = default;
  // Opens the local file if it is the newest known version. Thread-safe. An empty `folder` means
  // the first. Follows symlinks inside the folder, and sets `path` to their target.
  // Error::not_found: find() may fetch it. Error::refused: it is never served. Error::busy: it is
  // being written.
  virtual Result<OpenedFile> open(const std::string& folder, std::string& path) = 0;
  // Reads the kept bytes of a conflict's loser. Thread-safe.
  virtual Result<Bytes> read_kept(const std::string& folder, const Hash128& hash,
                                  std::size_t size) = 0;
  // Asks all members for the path and fetches it. Runs on the loop thread, and calls `answer` there
  // exactly once.
  virtual void find(const std::string& folder, const std::string& path, FindAnswer answer) = 0;
};

}  // namespace syncline
