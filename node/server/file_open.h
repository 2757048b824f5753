#pragma once
#include <functional>
#include <optional>
#include <string>

#include "node/server/file_source.h"
#include "protocol/ids.h"
#include "storage/index/index.h"

namespace syncline {

// Implements FileSource::open(), with the same errors, on a file system and an index lookup.
struct FileOpener {
  FileSystem& fs;
  std::function<std::optional<PathEntry>(const std::string& path)> entry_of;
  const Key32& secret;  // the cluster's key for ETags

  Result<OpenedFile> open(std::string& path) const;

 private:
  Result<OpenedFile> open_here(const std::string& path) const;
  Result<std::string> follow(const std::string& path) const;
  std::string etag(const std::optional<PathEntry>& known, const FileStat& stat) const;
};

}  // namespace syncline
