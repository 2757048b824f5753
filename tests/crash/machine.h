#pragma once
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "storage/folder/folder.h"
#include "storage/index/index.h"
#include "tests/crash/disk_recorder.h"

namespace syncline::crash {

inline constexpr FolderId kFolder = 1;

// What was found after a crash.
struct Verdict {
  std::vector<std::string> faults;
  // Counts torn files at new paths. The index does not claim them, and the replica lets them lose.
  unsigned torn_unknown = 0;
};

// Drives a folder and an index as a node does. The index gets an intent before each apply, and the
// outcome after it. A group syncs the files before the index, and comes before each apply that
// replaces something and is not undoable. Records all operations, and the contents that each path
// may show.
class Machine {
 public:
  Machine();

  // What an application does.
  void app_write(const std::string& path, const std::string& bytes);
  void app_make_directory(const std::string& path);
  // What the node does.
  void read_path(const std::string& path);  // and publishes what it sees
  struct How {
    bool inline_bytes = true;  // else what is staged
    bool keep_displaced = false;
    bool undoable = false;  // no group comes first
  };
  void apply_file(const std::string& path, const std::string& bytes, How how);
  void apply_file(const std::string& path, const std::string& bytes) {
    apply_file(path, bytes, How{});
  }
  void apply(const std::string& path, const Content& content);  // a directory, a link, or nothing
  void remove_undoably(const std::string& path);
  void conflict_over(const std::string& path,
                     const std::string& loser);  // its bytes are claimed to be in versions/
  void group();
  void group_in_the_wrong_order();  // a deliberate bug that the tests must find
  void long_after() { now_ns_ += std::int64_t{3600} * 1'000'000'000; }
  void settle() { (void)folder_->settle_retired(true); }

  Content file(const std::string& bytes) const;
  Hash128 hash(const std::string& bytes) const { return key_.hash(bytes); }
  Folder& folder() { return *folder_; }
  MemoryFileSystem& disk() { return disk_; }
  DiskRecorder& recorder() { return *recorder_; }

  // Restarts on what the crash left, and judges it.
  struct Crash {
    const CrashState& state;
    bool power = true;
    std::optional<std::uint64_t> killed_again_at;  // an operation of the recovery
  };
  Verdict recover(const Crash& crash);

 private:
  friend class Recovery;
  struct Shown {                       // what may be at a path
    std::size_t from = 0;              // allowed from this operation on
    std::optional<std::string> bytes;  // of a file; nullopt: nothing, or no file
    bool by_application = false;
  };
  struct Moment {
    std::size_t at = 0;
    std::unique_ptr<MemoryKv> kv;
  };

  const Moment& moment(std::size_t instant) const;
  void shows(const std::string& path, std::optional<std::string> bytes,
             bool by_application = false);
  void put(const std::string& path, PathEntry entry);
  void commit(std::string what);
  void run(ApplyRequest request, std::optional<std::string> bytes);
  void intend(std::vector<ApplyRequest>& requests);
  void forget_intents(std::size_t count);
  void applied(const ApplyRequest& request, const ApplyResult& result);
  Record record(const std::string& path, const Content& content);

  std::int64_t now_ns_ = 1'700'000'000'000'000'000;
  HashKey key_;
  Folder::Identity identity_;
  MemoryFileSystem disk_;
  std::unique_ptr<DiskRecorder> recorder_;
  std::unique_ptr<MemoryKv> kv_;
  std::unique_ptr<Index> index_;
  std::unique_ptr<Folder> folder_;
  std::uint64_t seq_ = 0;
  std::vector<Moment> moments_;  // of the index, oldest first
  std::map<std::string, std::vector<Shown>> shown_;
  std::set<Hash128> by_application_;
  std::set<Hash128> undoable_;       // the contents of undoable applies
  std::vector<std::size_t> groups_;  // operations at which everything was durable
};

}  // namespace syncline::crash
