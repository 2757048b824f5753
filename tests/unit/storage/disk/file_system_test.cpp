// Tests the contract of storage/disk/file_system.h on a real disk and on the disk in memory.
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <thread>

#include "storage/disk/file_posix.h"
#include "storage/folder/hash.h"
#include "storage/watch/watcher.h"
#include "tests/unit/needs.h"
#include "tests/unit/storage/folder/folder_support.h"

namespace syncline::testing::file_system_cases {
namespace {

using Code = Error::Code;

enum class Backend { openat2, stepwise, memory };

class FileSystemTest : public ::testing::TestWithParam<Backend> {
 protected:
  FileSystemTest() {
    if (GetParam() == Backend::memory) {
      fs_ = std::make_unique<MemoryFileSystem>(
          [] { return std::int64_t{1'700'000'000'000'000'000}; });
      return;
    }
    std::string root = (std::filesystem::temp_directory_path() / "syncline-fs-XXXXXX").string();
    root_ = ::mkdtemp(root.data());
    std::filesystem::create_directory(root_ + "/inside");
    auto opened = GetParam() == Backend::openat2
                      ? open_file_system(root_ + "/inside")
                      : posix::open_file_system_stepwise(root_ + "/inside");
    fs_ = std::move(opened.value());
  }
  ~FileSystemTest() override {
    if (!root_.empty()) std::filesystem::remove_all(root_);
  }

  void write(std::string_view path, std::string_view bytes) {
    auto file = fs_->open_write(path);
    ASSERT_TRUE(file) << file.error().message;
    ASSERT_TRUE((*file)->truncate(0));
    ASSERT_TRUE((*file)->write_at(0, bytes));
  }
  std::string read(std::string_view path) {
    auto file = fs_->open(path);
    if (!file) return "(none)";
    std::string bytes(100, '\0');
    bytes.resize((*file)->read_at(0, bytes).value_or(0));
    return bytes;
  }
  static Code code(const Status& status) { return status ? Code::refused : status.error().code; }
  template <class T>
  static Code code(const Result<T>& result) {
    return result ? Code::refused : result.error().code;
  }

  std::string root_;
  std::unique_ptr<FileSystem> fs_;
};

std::string backend_name(const ::testing::TestParamInfo<Backend>& info) {
  constexpr const char* names[] = {"openat2", "stepwise", "memory"};
  return names[static_cast<int>(info.param)];
}

INSTANTIATE_TEST_SUITE_P(All, FileSystemTest,
                         ::testing::Values(Backend::openat2, Backend::stepwise, Backend::memory),
                         backend_name);

TEST_P(FileSystemTest, ReportsMissingPathsAndObstaclesWithTheRightCodes) {
  write("a", "1");
  ASSERT_TRUE(fs_->make_directory("d", 0755));
  write("d/x", "2");
  EXPECT_EQ(code(fs_->stat("none")), Code::not_found);
  EXPECT_EQ(code(fs_->stat("none/below")), Code::not_found);
  EXPECT_EQ(code(fs_->stat("a/below")), Code::not_found);
  EXPECT_EQ(code(fs_->open("none")), Code::not_found);
  EXPECT_EQ(code(fs_->open_write("none/below")), Code::not_found);
  EXPECT_EQ(code(fs_->open_write("d")), Code::exists);
  EXPECT_EQ(code(fs_->list("none")), Code::not_found);
  EXPECT_EQ(code(fs_->list("a")), Code::not_found);
  EXPECT_EQ(code(fs_->make_directory("a", 0755)), Code::exists);
  EXPECT_EQ(code(fs_->make_symlink("a", "x")), Code::exists);
  EXPECT_EQ(code(fs_->remove_directory("d")), Code::exists);
  EXPECT_EQ(code(fs_->remove_directory("a")), Code::not_found);
  EXPECT_EQ(code(fs_->remove_file("d")), Code::exists);
  EXPECT_EQ(code(fs_->remove_file("none")), Code::not_found);
  EXPECT_EQ(code(fs_->read_link("a")), Code::unsupported);
  const auto error = fs_->stat("none").error().message;
  EXPECT_NE(error.find("'none'"), std::string::npos);
  EXPECT_EQ(error.find('\n'), std::string::npos);
}

TEST_P(FileSystemTest, Renames) {
  write("a", "1");
  write("b", "2");
  ASSERT_TRUE(fs_->make_directory("d", 0755));
  EXPECT_EQ(code(fs_->rename_new("a", "b")), Code::exists);
  EXPECT_EQ(code(fs_->rename_new("a", "d")), Code::exists);
  EXPECT_EQ(code(fs_->rename_new("none", "c")), Code::not_found);
  EXPECT_EQ(code(fs_->rename_new("a", "none/c")), Code::not_found);
  EXPECT_EQ(code(fs_->exchange("a", "none")), Code::not_found);
  EXPECT_EQ(code(fs_->replace("a", "d")), Code::exists);
  EXPECT_TRUE(fs_->exchange("a", "b"));
  EXPECT_EQ(read("a") + read("b"), "21");
  EXPECT_TRUE(fs_->exchange("a", "d"));
  EXPECT_EQ(fs_->stat("a")->type, FileType::directory);
  EXPECT_EQ(read("d"), "2");
  EXPECT_TRUE(fs_->replace("d", "b"));
  EXPECT_EQ(read("b"), "2");
  EXPECT_TRUE(fs_->rename_new("b", "a/b"));
  EXPECT_EQ(read("a/b"), "2");
  EXPECT_EQ(fs_->list("")->size(), 1u);
}

TEST_P(FileSystemTest, ClonesHaveTheirOwnBytes) {
  write("a", "1");
  ASSERT_TRUE(fs_->clone("a", "c"));
  EXPECT_EQ(code(fs_->clone("a", "c")), Code::exists);
  EXPECT_EQ(code(fs_->clone("none", "e")), Code::not_found);
  write("a", "two");
  EXPECT_EQ(read("a"), "two");
  EXPECT_EQ(read("c"), "1");
}

TEST_P(FileSystemTest, LargeClonesAreWhole) {
  std::string large(5'000'000, 'x');
  large[4'999'999] = 'y';
  write("a", large);
  ASSERT_TRUE(fs_->clone("a", "b"));
  std::string copy(large.size() + 1, '\0');
  EXPECT_EQ((*fs_->open("b"))->read_at(0, copy).value(), large.size());
  copy.resize(large.size());
  EXPECT_TRUE(copy == large);
}

TEST_P(FileSystemTest, AttributesArriveExactly) {
  write("a", "1");
  constexpr std::int64_t before_1970_ns = -1'500'000'001;
  for (const std::int64_t mtime_ns :
       {std::int64_t{1'600'000'000'123'456'789}, std::int64_t{0}, before_1970_ns}) {
    ASSERT_TRUE((*fs_->open("a"))->set_attributes(04751, mtime_ns));
    EXPECT_EQ(fs_->stat("a")->fingerprint.mtime_ns, mtime_ns);
    EXPECT_EQ(fs_->stat("a")->mode, 04751u);
  }
  ASSERT_TRUE(fs_->make_directory("d", 0700));
  ASSERT_TRUE(fs_->set_attributes("d", 01777, 5));
  EXPECT_EQ(fs_->stat("d")->mode, 01777u);
  EXPECT_EQ(fs_->stat("d")->fingerprint.mtime_ns, 5);
  ASSERT_TRUE(fs_->make_symlink("l", "a"));
  ASSERT_TRUE(fs_->set_attributes("l", std::nullopt, 7));
  EXPECT_EQ(fs_->stat("l")->fingerprint.mtime_ns, 7);
  EXPECT_NE(fs_->stat("a")->fingerprint.mtime_ns, 7) << "the link, not what it leads to";
}

TEST_P(FileSystemTest, NothingFollowsSymlinks) {
  ASSERT_TRUE(fs_->make_directory("d", 0755));
  write("d/x", "1");
  ASSERT_TRUE(fs_->make_symlink("link", "d"));
  ASSERT_TRUE(fs_->make_symlink("out", ".."));
  EXPECT_EQ(fs_->read_link("out").value(), "..");
  for (const char* path : {"link/x", "out/inside", "link/new"}) {
    EXPECT_EQ(code(fs_->stat(path)), Code::not_found) << path;
    EXPECT_EQ(code(fs_->open(path)), Code::not_found) << path;
    EXPECT_EQ(code(fs_->open_write(path)), Code::not_found) << path;
    EXPECT_EQ(code(fs_->remove_file(path)), Code::not_found) << path;
    EXPECT_EQ(code(fs_->rename_new("d/x", path)), Code::not_found) << path;
    EXPECT_EQ(code(fs_->set_attributes(path, 0777, 1)), Code::not_found) << path;
  }
  EXPECT_EQ(code(fs_->open("link")), Code::not_found);
  EXPECT_EQ(code(fs_->list("link")), Code::not_found);
  EXPECT_EQ(code(fs_->open_write("link")), Code::not_found);
  auto items = fs_->list("").value();
  std::sort(items.begin(), items.end(),
            [](const auto& a, const auto& b) { return a.name < b.name; });
  ASSERT_EQ(items.size(), 3u);
  EXPECT_EQ(items[0].type, FileType::directory);
  EXPECT_EQ(items[1].type, FileType::symlink);
}

TEST_P(FileSystemTest, DetectsThatAFileIsOpenForWriting) {
  write("a", "1");
  auto reader = std::move(fs_->open("a").value());
  EXPECT_EQ(reader->open_for_writing(), false);
  {
    const auto writer = std::move(fs_->open_write("a").value());
    EXPECT_EQ(reader->open_for_writing(), true);
    EXPECT_EQ(reader->guard(File::Purpose::change), true);
  }
  EXPECT_EQ(reader->guard(File::Purpose::change), false);
  EXPECT_FALSE(reader->guard_broken());
}

TEST_P(FileSystemTest, UnlinkedFilesLiveUntilTheyAreClosed) {
  write("a", "1");
  const auto file = std::move(fs_->open("a").value());
  ASSERT_TRUE(fs_->remove_file("a"));
  std::string bytes(1, '\0');
  EXPECT_EQ(file->read_at(0, bytes).value(), 1u);
  EXPECT_EQ(file->stat()->links, 0u);
}

TEST(PosixFile, AGuardNoticesWritersWithoutHoldingThemBack) {
  std::string root = (std::filesystem::temp_directory_path() / "syncline-fs-XXXXXX").string();
  root = ::mkdtemp(root.data());
  std::ofstream(root + "/a") << "old";
  auto fs = std::move(open_file_system(root).value());
  auto file = std::move(fs->open("a").value());
  ASSERT_EQ(file->guard(File::Purpose::change), false);
  const auto writer = fs->open_write("a");  // With O_NONBLOCK, like vsftpd.
  EXPECT_TRUE(writer);
  EXPECT_TRUE(file->guard_broken());
  std::filesystem::remove_all(root);
}

TEST(PosixFileSystem, DetectsAMovedRoot) {
  std::string root = (std::filesystem::temp_directory_path() / "syncline-fs-XXXXXX").string();
  root = ::mkdtemp(root.data());
  auto fs = std::move(open_file_system(root).value());
  EXPECT_TRUE(fs->check_root());
  std::filesystem::rename(root, root + ".old");
  EXPECT_EQ(fs->check_root().error().code, Code::refused);
  std::filesystem::create_directory(root);
  EXPECT_EQ(fs->check_root().error().code, Code::refused) << "another directory of that name";
  std::filesystem::remove_all(root);
  std::filesystem::remove_all(root + ".old");
  EXPECT_EQ(open_file_system(root).error().code, Code::not_found);
}

TEST(PosixFileSystem, RunningOutOfDescriptorsIsNotMistakenForAMovedRoot) {
  std::string root = (std::filesystem::temp_directory_path() / "syncline-fs-XXXXXX").string();
  ASSERT_TRUE(::mkdtemp(root.data()));
  const auto fs = *open_file_system(root);
  const std::string moved_root = root + ".old";
  rlimit before{};
  ::getrlimit(RLIMIT_NOFILE, &before);
  // The round with descriptors comes first, because UBSan opens a pipe when it first meets a class.
  for (const rlimit& limit : {before, rlimit{0, before.rlim_max}}) {
    ::setrlimit(RLIMIT_NOFILE, &limit);
    const Status in_place = fs->check_root();
    ::rename(root.c_str(), moved_root.c_str());
    const Status moved = fs->check_root();
    ::rename(moved_root.c_str(), root.c_str());
    ::setrlimit(RLIMIT_NOFILE, &before);
    EXPECT_TRUE(in_place) << limit.rlim_cur;
    EXPECT_FALSE(moved) << limit.rlim_cur;
  }
  std::filesystem::remove_all(root);
}

TEST(PosixFileSystem, AnInterruptEndsLongReadsOnly) {
  std::string root = (std::filesystem::temp_directory_path() / "syncline-fs-XXXXXX").string();
  ASSERT_TRUE(::mkdtemp(root.data()));
  const auto fs = *open_file_system(root);
  const auto large = *fs->open_write("large"), small = *fs->open_write("small");
  constexpr std::uint64_t kLarge = std::uint64_t{1} << 40;
  ASSERT_TRUE(large->truncate(kLarge) && small->write_at(0, "bytes"));
  fs->interrupt();
  const HashKey key{Key32{}};
  EXPECT_TRUE(hash_file(*small, 5, key));
  EXPECT_FALSE(hash_file(*large, kLarge, key));
  std::filesystem::remove_all(root);
}

TEST(PosixFileSystem, AHeldDirectoryIsLookedUpOnce) {
  std::string root = (std::filesystem::temp_directory_path() / "syncline-fs-XXXXXX").string();
  root = ::mkdtemp(root.data());
  const auto fs = std::move(open_file_system(root).value());
  ASSERT_TRUE(fs->make_directory("a", 0755) && fs->open_write("a/file"));
  {
    const auto hold = fs->hold_directories();
    EXPECT_TRUE(fs->stat("a/file"));
    ASSERT_TRUE(fs->rename_new("a", "b"));
    EXPECT_TRUE(fs->stat("a/file")) << "as if the rename came afterwards";
  }
  EXPECT_FALSE(fs->stat("a/file"));
  EXPECT_TRUE(fs->stat("b/file"));
  std::filesystem::remove_all(root);
}

// 2262 is the last year that nanoseconds in 64 bits can tell.
TEST(PosixFileSystem, AnMtimeAfterTheYear2262IsPreserved) {
  std::string root = (std::filesystem::temp_directory_path() / "syncline-fs-XXXXXX").string();
  root = ::mkdtemp(root.data());
  const auto fs = std::move(open_file_system(root).value());
  ASSERT_TRUE(fs->open_write("file") && fs->make_directory("directory", 0755));
  constexpr time_t year_2300 = 10'413'792'000;
  const timespec times[2] = {{0, UTIME_OMIT}, {year_2300, 5}};
  for (const std::string name : {"file", "directory"}) {
    const std::string path = root + "/" + name;
    const auto seconds = [&] {
      struct stat found{};
      ::stat(path.c_str(), &found);
      return found.st_mtim.tv_sec;
    };
    ASSERT_EQ(::utimensat(AT_FDCWD, path.c_str(), times, 0), 0);
    if (seconds() != year_2300)
      GTEST_SKIP() << "skipped: needs a file system with times after 2262";
    const std::int64_t told = fs->stat(name)->fingerprint.mtime_ns;
    EXPECT_EQ(told, INT64_MAX) << name;
    EXPECT_TRUE(name == "file" ? (*fs->open(name))->set_attributes(0700, told)
                               : fs->set_attributes(name, 0700, told));
    EXPECT_EQ(seconds(), year_2300) << name;
  }
  ASSERT_TRUE(fs->open_write("copy"));
  EXPECT_TRUE((*fs->open("copy"))->set_attributes(std::nullopt, INT64_MAX));
  EXPECT_EQ(fs->stat("copy")->fingerprint.mtime_ns, INT64_MAX)
      << "the same number on the other servers";
  std::filesystem::remove_all(root);
}

// Gives the calling thread mounts of its own. Prefers root's right to a user namespace, which a
// process with several threads cannot enter. ThreadSanitizer starts a thread in every child.
bool enter_mount_namespace() {
  if (::unshare(CLONE_NEWNS) == 0)
    return ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0;
  const std::string user = std::to_string(::geteuid()), group = std::to_string(::getegid());
  if (::unshare(CLONE_NEWUSER | CLONE_NEWNS) != 0) return false;
  std::ofstream("/proc/self/setgroups") << "deny";
  std::ofstream("/proc/self/uid_map") << "0 " + user + " 1";
  std::ofstream("/proc/self/gid_map") << "0 " + group + " 1";
  return true;
}

// In a process with mounts of its own; its exit status says how many expectations failed.
int count_wrong_where_something_is_mounted(const std::string& root, const std::string& outside) {
  if (!enter_mount_namespace()) return -1;
  if (::mount("tmpfs", (root + "/disk").c_str(), "tmpfs", 0, nullptr) != 0) return -1;
  if (::mount(outside.c_str(), (root + "/bound").c_str(), nullptr, MS_BIND, nullptr) != 0)
    return -1;
  std::ofstream(root + "/disk/file") << "x";
  int wrong = 0;
  const auto is_elsewhere = [&](const auto& result) {
    wrong += result.has_value() || result.error().code != Code::unsupported;
  };
  for (auto* open : {&open_file_system, &posix::open_file_system_stepwise}) {
    const auto fs = std::move((*open)(root).value());
    is_elsewhere(fs->stat("disk"));
    is_elsewhere(fs->stat_many("", std::vector<DirectoryItem>{{"disk", FileType::directory}})[0]);
    is_elsewhere(fs->list("disk"));
    for (const char* path : {"disk/file", "disk/none"}) {
      is_elsewhere(fs->stat(path));
      is_elsewhere(fs->open(path));
    }
    is_elsewhere(fs->list("bound"));
    is_elsewhere(fs->stat("bound"));
    is_elsewhere(fs->stat("bound/none"));
    is_elsewhere(fs->open_directory("bound"));
    is_elsewhere(fs->set_attributes("bound", 0777, std::nullopt));
    is_elsewhere(fs->set_owner("bound", 0, 0));
    wrong += !fs->stat("plain/file") || !fs->open("plain/file");
  }
  const auto watcher = std::move(open_watcher(root).value());
  for (int turns = 0; !watcher->settled() && turns < 1000; ++turns)
    watcher->drain([](WatchEvent&&) {}, 100);
  // Only the root and "plain" are watched.
  wrong += watcher->health().unwatched != 0 || watcher->health().directories != 2;
  return wrong;
}

TEST(PosixFileSystem, AMountInsideTheFolderIsNeitherPresentNorAbsent) {
  std::string root = (std::filesystem::temp_directory_path() / "syncline-fs-XXXXXX").string();
  root = ::mkdtemp(root.data());
  const std::string folder = root + "/folder", outside = root + "/outside";
  std::filesystem::create_directory(outside);
  for (const char* name : {"/disk", "/plain", "/bound"})
    std::filesystem::create_directories(folder + name);
  std::ofstream(folder + "/plain/file") << "x";
  const pid_t child = ::fork();
  if (child == 0) ::_exit(count_wrong_where_something_is_mounted(folder, outside));
  int status = 0;
  ::waitpid(child, &status, 0);
  std::filesystem::remove_all(root);
  ASSERT_TRUE(WIFEXITED(status));
  SKIP_UNLESS(WEXITSTATUS(status) != 255, "a mount namespace");
  EXPECT_EQ(WEXITSTATUS(status), 0);
}

// After a power loss, a directory that fails with Error::io stops its folder.
TEST(PosixFileSystem, ADirectoryThatLocksTheNodeOutIsNoDiskError) {
  const auto world = make_world(Disk::real);
  const std::string root = std::filesystem::path(world->where()).string();
  for (const char* name : {"/closed", "/names"}) std::filesystem::create_directory(root + name);
  std::ofstream(root + "/names/file") << "x";
  ::chmod(root.c_str(), 0755);
  ::chmod((root + "/closed").c_str(), 0);
  ::chmod((root + "/names").c_str(), 0444);
  const auto count_wrong = [&fs = world->fs()] {
    if (::geteuid() == 0 && ::setuid(65534) != 0) return 255;
    const auto closed = fs.list("closed");
    const auto file = fs.stat_many("names", fs.list("names").value()).at(0);
    return (closed || closed.error().code != Code::refused) +
           (file || file.error().code != Code::refused);
  };
  const pid_t child = ::fork();
  if (child == 0) ::_exit(count_wrong());
  int status = 0;
  ::waitpid(child, &status, 0);
  for (const char* name : {"/closed", "/names"}) ::chmod((root + name).c_str(), 0700);
  ASSERT_TRUE(WIFEXITED(status));
  SKIP_UNLESS(WEXITSTATUS(status) != 255, "a second user");
  EXPECT_EQ(WEXITSTATUS(status), 0);
}

TEST(PosixFileSystem, AFifoIsNeverOpened) {
  auto world = make_world(Disk::real);
  Bench bench(std::move(world));
  const std::string root = std::filesystem::path(bench.world->where()).string();
  ASSERT_EQ(::mkfifo((root + "/fifo").c_str(), 0600), 0);
  const Observation seen = bench.folder->observe("fifo", {});
  EXPECT_EQ(seen.state, Observation::State::unsupported);
  EXPECT_EQ(bench.put("fifo", "x").outcome, ApplyResult::Outcome::changed);
}

TEST(MemoryFileSystem, LogsAccessesAndCopiesItsDisk) {
  MemoryFileSystem fs([] { return std::int64_t{1'700'000'000'000'000'000}; });
  fs.app_write("a", "1");
  fs.log_accesses(true);
  ASSERT_TRUE(fs.stat("a"));
  EXPECT_FALSE(fs.exchange("a", "b"));
  EXPECT_EQ(fs.take_log(), (std::vector<std::string>{"stat a", "exchange a"}));
  const auto image = fs.copy();
  fs.app_write("a", "2");
  EXPECT_EQ(image->app_read("a"), "1");
  image->app_write("b", "3");
  EXPECT_EQ(fs.app_read("b"), std::nullopt);
}

TEST(MemoryFileSystem, AnInodeNumberIsUsedAgain) {
  MemoryFileSystem fs([] { return std::int64_t{1'700'000'000'000'000'000}; });
  fs.app_write("a", "1");
  const std::uint64_t inode = fs.stat("a")->fingerprint.inode;
  fs.app_remove("a");
  fs.app_write("b", "1");
  EXPECT_EQ(fs.stat("b")->fingerprint.inode, inode)
      << "as ext4 does: a fingerprint must not rest on it alone";
}

}  // namespace
}  // namespace syncline::testing::file_system_cases
