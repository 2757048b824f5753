// Readers cannot open files outside the folder, or the node's own files.
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "node/server/file_open.h"

namespace syncline::file_open_cases {
namespace {

namespace fs = std::filesystem;

class FileOpenTest : public ::testing::Test {
 protected:
  FileOpenTest() {
    std::string name = (fs::temp_directory_path() / "syncline-open-XXXXXX").string();
    base_ = ::mkdtemp(name.data());
    root_ = base_ / "uploads";
    fs::create_directories(root_ / ".syncline/versions");
    write(".syncline/versions/kept", "kept");
    std::ofstream(base_ / "outside") << "secret";
    disk_ = *open_file_system(root_.string());
  }
  ~FileOpenTest() override { fs::remove_all(base_); }

  void write(const std::string& path, const std::string& bytes) {
    fs::create_directories((root_ / path).parent_path());
    std::ofstream(root_ / path) << bytes;
  }
  Result<std::unique_ptr<File>> open(std::string& path) const {
    const FileOpener opener{*disk_, [this](const std::string& p) -> std::optional<PathEntry> {
                              const auto it = entries_.find(p);
                              return it == entries_.end() ? std::nullopt
                                                          : std::optional(it->second);
                            }};
    return opener.open(path);
  }
  std::string read(std::string path) const {
    auto opened = open(path);
    if (!opened) return "error " + std::to_string(static_cast<int>(opened.error().code));
    std::string bytes(1000, '\0');
    bytes.resize((*opened)->read_at(0, bytes).value());
    return bytes;
  }
  Error::Code error(std::string path) const {
    const auto opened = open(path);
    EXPECT_FALSE(opened) << path;
    return opened ? Error::Code::io : opened.error().code;
  }
  // As the index has it after it was read.
  PathEntry known(const std::string& path) const {
    PathEntry entry;
    const FileStat stat = *disk_->stat(path);
    entry.disk =
        OnDisk{{{.kind = Kind::file, .size = stat.fingerprint.size}, stat.fingerprint}, {}, {}, {}};
    entry.disk->state.content.hash.bytes.fill(7);
    entry.live = Record{.folder = 1, .path = path, .content = entry.disk->state.content};
    return entry;
  }

  fs::path base_, root_;
  std::unique_ptr<FileSystem> disk_;
  std::map<std::string, PathEntry> entries_;
};

constexpr auto kNotFound = Error::Code::not_found;
constexpr auto kRefused = Error::Code::refused;

TEST_F(FileOpenTest, OpensFilesWithOrWithoutAnIndexEntry) {
  write("a/b.txt", "new");
  EXPECT_EQ(read("a/b.txt"), "new");
  entries_["a/b.txt"] = known("a/b.txt");
  EXPECT_EQ(read("a/b.txt"), "new");
  EXPECT_EQ(error("a/c.txt"), kNotFound);
  EXPECT_EQ(error("x/y/z"), kNotFound);
  EXPECT_EQ(error("a/b.txt/c"), kNotFound);
}

TEST_F(FileOpenTest, RefusesPathsOutsideTheFolderOrInTheSynclineDirectory) {
  for (const char* path : {"", ".", "..", "../outside", "a/../../outside", "/etc/passwd", "a//b",
                           "a/", "./a", ".syncline", ".syncline/versions/kept",
                           "a/../.syncline/versions/kept", "copy/.syncline/folder"})
    EXPECT_EQ(error(path), kRefused) << path;
}

TEST_F(FileOpenTest, RefusesDirectoriesAndFifos) {
  fs::create_directories(root_ / "dir");
  EXPECT_EQ(error("dir"), kRefused);
  ASSERT_EQ(::mkfifo((root_ / "fifo").c_str(), 0600), 0);
  EXPECT_EQ(error("fifo"), kRefused);
}

TEST_F(FileOpenTest, FollowsSymlinksInsideTheFolder) {
  write("real/deep/file", "bytes");
  fs::create_symlink("real/deep/file", root_ / "link");
  fs::create_symlink("real", root_ / "d");
  fs::create_symlink("../real/./deep/../deep", root_ / "real/up");
  EXPECT_EQ(read("link"), "bytes");
  EXPECT_EQ(read("d/deep/file"), "bytes");
  EXPECT_EQ(read("d/up/file"), "bytes");
  std::string path = "d/deep/missing";  // what is to be found is where it would be
  EXPECT_EQ(open(path).error().code, kNotFound);
  EXPECT_EQ(path, "real/deep/missing");
}

TEST_F(FileOpenTest, RefusesSymlinksThatLeaveTheFolder) {
  fs::create_directories(root_ / "sub");
  const std::pair<const char*, fs::path> links[] = {{"up", "../outside"},
                                                    {"sub/up", "../../outside"},
                                                    {"absolute", base_ / "outside"},
                                                    {"inside", root_ / "sub"},
                                                    {"own", ".syncline/versions/kept"},
                                                    {"owndir", ".syncline"},
                                                    {"sub/own", "../.syncline/versions"},
                                                    {"proc", "/proc/self/exe"},
                                                    {"loop", "loop"},
                                                    {"loop1", "loop2"},
                                                    {"loop2", "loop1"}};
  for (const auto& [name, target] : links) fs::create_symlink(target, root_ / name);
  for (const char* path : {"up", "sub/up", "absolute", "inside/x", "own", "owndir/versions/kept",
                           "sub/own/kept", "proc", "loop", "loop1", "loop/x"})
    EXPECT_EQ(error(path), kRefused) << path;
}

TEST_F(FileOpenTest, AnOutdatedFileCountsAsNotFound) {
  write("a", "old");
  PathEntry entry = known("a");
  entry.live->content.size = 7;
  entry.live->dot = {{}, 9};
  ASSERT_TRUE(entry.pending());
  entries_["a"] = entry;
  EXPECT_EQ(error("a"), kNotFound);
  entry.live->content = {};
  entries_["a"] = entry;
  EXPECT_EQ(error("a"), kNotFound);  // deleted elsewhere, not yet here
}

}  // namespace
}  // namespace syncline::file_open_cases
