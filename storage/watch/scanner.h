#pragma once
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "protocol/cache_rules.h"
#include "protocol/error.h"
#include "protocol/ignore.h"
#include "storage/index/index.h"
#include "storage/watch/missing_contents.h"
#include "storage/watch/read_request.h"
#include "storage/watch/removals.h"
#include "storage/watch/scanner_walk.h"

namespace syncline {

struct ScanOptions {
  FolderId folder = 1;
  std::string subtree;     // "" = the whole folder; else this path and all below it
  std::string moved_from;  // The old path of a renamed `subtree`; sets ReadRequest::moved_from.
  // Ignored paths are not entered, compared or reported missing. Null ignores nothing.
  std::shared_ptr<const IgnoreRules> ignore;
  // Folder::check_marker. Called between finding a path missing and reporting it.
  std::function<Status()> check_marker;
  // Reads a file and returns its hash, if it can. Called only if many files are missing.
  std::function<std::optional<Hash128>(const std::string& path)> hash_of;
  // Called if a full scan finds nothing at all where the index has files. An error ends the scan.
  std::function<Status()> check_empty_root = [] { return Status{}; };
  // Accepts any number of missing paths. Otherwise a full scan stops if more than `missing_percent`
  // of the files, and at least kMassDelete, are gone. A file does not count as gone if its content
  // is under another name, or if it is in `removals`.
  bool accept_deletions = false;
  std::uint32_t missing_percent = 50;        // 100 turns this limit off.
  std::shared_ptr<const Removals> removals;  // may be null
  CacheRules caches;                         // their files count neither as known nor as gone
};

inline constexpr std::uint64_t kMassDelete = 100;

struct ScanProblem {
  std::string path;
  std::string reason;          // one line for `status`
  bool unreadable = false;     // not even its kind is known
  bool is_disk_error = false;  // see WalkEntry
  ProblemKind kind = ProblemKind::unsupported_file;
  bool is_unlistable = false;  // a directory whose entries cannot be read
};

struct ScanSlice {
  enum class State : std::uint8_t {
    more,  // call step() again
    done,
    missing,  // ended: more than ScanOptions::missing_percent of the files are gone
    refused,  // ended: the marker is missing or foreign, or the root cannot be read
  };
  State state = State::more;
  // A file with its known inode, size and mtime may have `only_attributes`. The caller must clear
  // that flag unless a watcher would have reported a write.
  std::vector<ReadRequest> reads;
  std::vector<ScanProblem> problems;
  std::vector<std::string> elsewhere;  // directories of other file systems, which were not entered
  std::string reason;                  // missing, refused
};

struct ScanTotals {
  std::uint64_t entries = 0;  // met on disk
  std::uint64_t indexed = 0;  // known to the index, tombstones included
  std::uint64_t changed = 0;  // reads of new or changed paths
  std::uint64_t present = 0;  // indexed paths that were on disk at their last read
  std::uint64_t absent = 0;   // `present` paths that are missing now
  std::uint64_t problems = 0;
};

// One scan: a merge join of a sorted walk of the disk with the index. An unchanged path costs one
// stat. Every new, changed or missing path yields a ReadRequest. Missing paths come last, children
// first, so that receivers still have a renamed file when its new path arrives. If more than
// limits::scan_held_absences are missing, one walk counts them and a second reports them in
// batches. An unreadable path never counts as missing.
//
// The index may change during the scan. That can add needless reads, but cannot hide an earlier
// change. One thread at a time. Holds one directory listing per level, and the missing paths.
class Scanner {
 public:
  Scanner(FileSystem& fs, const IndexReader& index, ScanOptions options);
  // Scans about `budget` entries, and returns about that many reads at most. Call it only while the
  // state is `more`.
  ScanSlice step(std::size_t budget);
  const ScanTotals& totals() const { return totals_; }

 private:
  using Indexed = std::pair<std::string, PathEntry>;

  void begin(ScanSlice& slice);
  void begin_again();
  bool is_too_much_gone() const;
  void search_contents(std::size_t budget);
  bool believes(std::size_t budget, ScanSlice& slice);
  const Indexed* indexed();
  void join_one(ScanSlice& slice);
  void met(const WalkEntry& entry, const PathEntry* known, ScanSlice& slice);
  void pass(const WalkEntry& entry, const PathEntry* known, ScanSlice& slice);
  ReadRequest read_of(const std::string& path, const FileStat& stat) const;
  void missing(const Indexed& item);
  void out_of_order(const Indexed& item);
  void report(const WalkEntry& entry, std::string reason, ScanSlice& slice);
  void give_absences(std::size_t budget, ScanSlice& slice);
  void end(ScanSlice& slice, ScanSlice::State state, std::string reason = {});

  FileSystem& fs_;
  const IndexReader& index_;
  ScanOptions options_;
  std::optional<TreeWalk> walk_;
  bool begun_ = false;
  std::vector<Indexed> page_;  // of the index
  std::size_t page_at_ = 0;
  bool index_begun_ = false, index_ended_ = false;
  std::string index_after_;
  std::string blocked_;  // An unreadable directory that is being skipped, or empty.
  std::vector<std::string> early_rules_;  // access rules whose reads have come ahead of the walk
  std::vector<ReadRequest> absences_;     // held back
  bool absences_mixed_ = false;           // not in preorder
  bool giving_absences_ = false;
  bool believed_ = false;  // The mass-deletion check has passed.
  bool counting_ = false;  // This walk only counts missing paths.
  bool ended_ = false;
  std::uint64_t known_files_ = 0, uncounted_files_ = 0;  // the first includes the second
  // How much may still be hashed for a new ctime alone. A backup changes the ctime of all files. If
  // only a few have a new one, they may have been written through a hard link that is gone by now.
  std::uint64_t spare_hash_bytes_ = 4 << 20;
  MissingContents missing_contents_;
  std::optional<TreeWalk> search_;  // for the missing contents
  ScanTotals totals_;
};

}  // namespace syncline
