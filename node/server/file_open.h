#pragma once
#include <functional>
#include <optional>
#include <string>

#include "node/server/file_source.h"
#include "storage/index/index.h"

namespace syncline {

// Implements FileSource::open(), with the same errors, on a file system and an index lookup.
struct FileOpener {
  FileSystem& fs;
  std::function<std::optional<PathEntry>(const std::string& path)> entry_of;

  Result<std::unique_ptr<File>> open(std::string& path) const;

 private:
  Result<std::unique_ptr<File>> open_here(const std::string& path) const;
  Result<std::string> follow(const std::string& path) const;
};

}  // namespace syncline
