#pragma once
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "storage/index/index.h"
#include "storage/watch/scanner.h"
#include "tests/memory_disk/file_system_memory.h"

namespace syncline::scans {

using State = ScanSlice::State;

constexpr FolderId kFolder = 1;

// A disk on which some directories cannot be listed.
class Disk : public MemoryFileSystem {
 public:
  explicit Disk(std::int64_t& now_ns)
      : MemoryFileSystem([&now_ns] { return now_ns += 1'000'000; }) {}
  Result<std::vector<DirectoryItem>> list(std::string_view directory) override {
    if (locked.contains(std::string(directory)))
      return fail(Error::Code::io, "cannot list: Permission denied");
    if (mounted.contains(std::string(directory)))
      return fail(Error::Code::unsupported, "another file system");
    return MemoryFileSystem::list(directory);
  }
  std::set<std::string> locked, mounted;
};

struct Found {
  std::vector<std::string> changed, absent;  // in the order given out
  std::vector<ReadRequest> reads;
  std::vector<ScanProblem> problems;
  std::vector<std::string> elsewhere;
  State state = State::more;
  std::string reason;
  ScanTotals totals;
};

// A disk and what an index knows of it.
class World {
 public:
  World() {
    fs.app_make_directory(".syncline");
    fs.app_write(".syncline/folder", "marker");
  }

  void write(const std::string& path) {
    for (std::size_t at = path.find('/'); at != path.npos; at = path.find('/', at + 1))
      make(path.substr(0, at));
    fs.app_write(path, "content");
  }
  void make(const std::string& directory) {
    if (!fs.stat(directory)) fs.app_make_directory(directory);
  }
  // The index takes note of what is at `path`.
  void learn(const std::string& path) {
    const auto stat = fs.stat(path);
    ASSERT_TRUE(stat) << path;
    OnDisk disk;
    disk.state.fingerprint = stat->fingerprint;
    Content& content = disk.state.content;
    content.kind = stat->type == FileType::directory ? Kind::directory
                   : stat->type == FileType::symlink ? Kind::symlink
                                                     : Kind::file;
    if (content.kind != Kind::symlink) content.mode = stat->mode;
    content.mtime_ns = stat->fingerprint.mtime_ns;
    put(path, disk);
  }
  void learn_all() {
    for (const std::string& path : paths()) learn(path);
  }
  void put(const std::string& path, std::optional<OnDisk> disk) {
    Record live;
    live.folder = kFolder;
    live.path = path;
    live.content.kind = Kind::file;
    if (disk) live.content = disk->state.content;
    live.dot = {actor_, ++seq_};
    live.hlc = Hlc{seq_};
    if (disk) disk->dot = live.dot;
    index->put(kFolder, path, {live, std::move(disk)});
    ASSERT_TRUE(index->commit());
  }
  // Records a remote deletion that is not applied yet.
  void doom(const std::string& path) {
    PathEntry entry = *index->get(kFolder, path);
    entry.live->content = {};
    entry.live->dot = {actor_, ++seq_};
    index->put(kFolder, path, entry);
    ASSERT_TRUE(index->commit());
  }
  std::vector<std::string> paths() {
    std::vector<std::string> out = fs.app_paths();
    std::erase_if(
        out, [](const std::string& path) { return path.empty() || path.starts_with(".syncline"); });
    return out;
  }

  ScanOptions options() {
    ScanOptions out;
    out.folder = kFolder;
    out.check_marker = [this]() -> Status {
      ++marker_checks;
      if (!marker_ok) return fail(Error::Code::refused, "no marker");
      return {};
    };
    return out;
  }
  Found scan(ScanOptions with, std::size_t budget = 7) {
    const IndexReader reader(*kv);
    Scanner scanner(fs, reader, std::move(with));
    Found out;
    while (out.state == State::more) {
      ScanSlice slice = scanner.step(budget);
      EXPECT_LE(slice.reads.size(), budget);
      out.state = slice.state;
      out.reason = slice.reason;
      for (ReadRequest& read : slice.reads) {
        (fs.stat(read.path) ? out.changed : out.absent).push_back(read.path);
        out.reads.push_back(std::move(read));
      }
      out.problems.insert(out.problems.end(), slice.problems.begin(), slice.problems.end());
      out.elsewhere.insert(out.elsewhere.end(), slice.elsewhere.begin(), slice.elsewhere.end());
    }
    out.totals = scanner.totals();
    return out;
  }
  Found scan() { return scan(options()); }

  std::int64_t now_ns = 1'700'000'000'000'000'000;
  Disk fs{now_ns};
  std::unique_ptr<MemoryKv> kv = make_memory_kv();
  std::unique_ptr<Index> index = *Index::open(*kv);
  bool marker_ok = true;
  int marker_checks = 0;

 private:
  ActorId actor_ = ActorId::from("0123456789abcdef");
  std::uint64_t seq_ = 0;
};

}  // namespace syncline::scans
