#pragma once
#include <memory>
#include <string>
#include <vector>

#include "node/home/config.h"
#include "protocol/content_hash.h"
#include "protocol/control/preview.h"
#include "protocol/preview.h"
#include "storage/disk/file_system.h"

namespace syncline {

// Predicts what a first sync would do with the files of a directory. Reads a file only if
// it has the cluster's size but another time. Call next_paths() and compare()
// in turn until done(), from one thread at a time.
class FolderPreview {
 public:
  // Reads the directory's own ignore rules. Fails like open_file_system().
  static Result<FolderPreview> open(const FolderSettings& folder);

  // Walks on, and returns as many files and symlinks as fit one PreviewQuery. Blocks on the disk.
  // Fails if a directory cannot be read.
  Result<std::vector<std::string>> next_paths();
  // True if all of those paths are directories, as on a new disk with its `lost+found`. They need
  // not be compared, because they have no contents that could replace those of the cluster.
  bool has_only_directories() const;
  // Takes the cluster's versions of exactly those paths. Blocks on the disk. Returns false if it
  // has paused after reading much; call it again then, with the same versions.
  [[nodiscard]] bool compare(const PreviewAnswer& cluster);

  // Gives the cluster's mtime to the equal files that have a later one, as the first sync would do.
  // They would otherwise win, so that the owner and the mode of a `cp -r` would reach all servers
  // although nobody was asked. Does nothing if the result needs a confirmation anyway. Call it once
  // done(), and not in a dry run. Blocks on the disk, and skips the files that it cannot change.
  void adopt_times();

  bool done() const { return unvisited_.empty(); }
  const PreviewReply& result() const { return result_; }

 private:
  struct LocalFile {
    std::string path;
    FileStat stat;
  };
  Status visit(const std::string& path);
  Result<Hash128> hash_of(const LocalFile& file, const HashKey& key);
  bool is_equal(const LocalFile& file, const PreviewVersion& there,
                const std::optional<Key32>& key);
  bool is_excluded(const LocalFile& file, const PreviewVersion& there) const;
  PreviewGroup& outcome_of_difference(const FileStat& here, const PreviewVersion& there,
                                      std::uint64_t forgotten_before_ms);

  std::unique_ptr<FileSystem> files_;
  IgnoreRules rules_;
  bool has_ignore_file_ = false;         // which is then the first batch
  bool replaces_cluster_rules_ = false;  // with `rules_`
  FolderMode mode_{};
  std::vector<std::string> unvisited_{""};  // a stack
  std::vector<LocalFile> batch_;
  std::vector<std::pair<LocalFile, std::int64_t>> later_copies_;  // with the cluster's mtime
  std::size_t compared_ = 0;                                      // files of `batch_`
  std::uint64_t read_bytes_ = 0;                                  // in this call of compare()
  PreviewGroup met_;  // the cluster's files at paths that exist here
  PreviewReply result_;
};

}  // namespace syncline
