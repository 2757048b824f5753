#pragma once
#include <memory>
#include <string>
#include <vector>

#include "node/home/config.h"
#include "protocol/control/preview.h"
#include "protocol/preview.h"
#include "storage/disk/file_system.h"

namespace syncline {

// Predicts what a first sync would do with the files of a directory. Compares sizes and times, not
// bytes, and changes nothing. Call next_paths() and compare() in turn until done(), from one thread
// at a time.
class FolderPreview {
 public:
  // Reads the directory's own ignore rules. Fails like open_file_system().
  static Result<FolderPreview> open(const FolderSettings& folder);

  // Walks on, and returns as many files and symlinks as fit one PreviewQuery. Blocks on the disk.
  // Fails if a directory cannot be read.
  Result<std::vector<std::string>> next_paths();
  // Takes the cluster's versions of exactly those paths.
  void compare(const PreviewAnswer& cluster);

  bool done() const { return unvisited_.empty(); }
  const PreviewReply& result() const { return result_; }

 private:
  struct LocalFile {
    std::string path;
    FileStat stat;
  };
  Status visit(const std::string& path);
  PreviewGroup& outcome(const FileStat& here, const PreviewVersion& there,
                        std::uint64_t forgotten_before_ms);

  std::unique_ptr<FileSystem> files_;
  IgnoreRules rules_;
  FolderMode mode_{};
  std::vector<std::string> unvisited_{""};  // a stack
  std::vector<LocalFile> batch_;
  PreviewGroup met_;  // the cluster's files at paths that exist here
  PreviewReply result_;
};

}  // namespace syncline
