#include <gmock/gmock.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <random>

#include "protocol/limits.h"
#include "tests/unit/storage/watch/scanner_support.h"

namespace syncline::scans::scanner_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::UnorderedElementsAre;

TEST(Scanner, AnUnchangedTreeCostsOneStatPerPathAndOneListingPerDirectory) {
  World world;
  for (const char* file : {"a/b/1", "a/b/2", "a.txt", "c/3"}) world.write(file);
  world.fs.app_symlink("link", "a");
  world.learn_all();
  world.fs.log_accesses(true);
  const Found found = world.scan();
  std::vector<std::string> log = world.fs.take_log();
  EXPECT_EQ(found.state, State::done);
  EXPECT_THAT(found.reads, IsEmpty());
  EXPECT_EQ(found.totals.entries, 8u);
  EXPECT_THAT(log, UnorderedElementsAre("list ", "list a", "list a/b", "list c", "stat a",
                                        "stat a.txt", "stat a/b", "stat a/b/1", "stat a/b/2",
                                        "stat c", "stat c/3", "stat link"));
  EXPECT_EQ(world.marker_checks, 0);
}

TEST(Scanner, DifferencesAreFound) {
  World world;
  for (const char* file : {"same", "written", "chmodded", "racy", "retyped", "gone/1", "gone/2"})
    world.write(file);
  world.make("dir");
  world.make("dir2");
  world.fs.app_symlink("link", "same");
  world.learn_all();
  world.fs.app_write("written", "other bytes");
  world.fs.app_chmod("chmodded", 0600);
  world.fs.app_chmod("dir", 0700);
  world.fs.app_set_mtime("dir2", 5);  // not synced
  world.fs.app_remove("link");
  world.fs.app_symlink("link", "written");
  world.fs.app_remove("retyped");
  world.make("retyped");
  world.write("new/file");
  for (const char* path : {"gone/1", "gone/2", "gone"}) world.fs.app_remove(path);
  OnDisk racy = *world.index->get(kFolder, "racy")->disk;
  racy.state.fingerprint.make_racy();
  world.put("racy", racy);
  const Found found = world.scan();
  EXPECT_EQ(found.state, State::done);
  EXPECT_THAT(found.changed, ElementsAre("chmodded", "dir", "link", "new", "new/file", "racy",
                                         "retyped", "written"));
  EXPECT_THAT(found.absent, ElementsAre("gone/2", "gone/1", "gone")) << "children first";
  EXPECT_EQ(found.totals.absent, 3u);
}

TEST(Scanner, IgnoredPathsAreNeitherEnteredNorReportedAsMissing) {
  World world;
  for (const char* file : {"cache/a", "cache/b/c", "d/x.tmp", "d/x.jpg", "gone.tmp", "gone.jpg"})
    world.write(file);
  world.learn_all();
  for (const char* path : {"cache/a", "gone.tmp", "gone.jpg"}) world.fs.app_remove(path);
  for (const char* path : {"cache/new", "d/new.tmp", "d/new.jpg"}) world.write(path);
  world.fs.log_accesses(true);
  ScanOptions with = world.options();
  with.ignore = std::make_shared<IgnoreRules>(IgnoreRules::parse("/cache/\n*.tmp\n"));
  const Found found = world.scan(with);
  EXPECT_THAT(found.changed, ElementsAre("d/new.jpg"));
  EXPECT_THAT(found.absent, ElementsAre("gone.jpg"));
  EXPECT_EQ(std::ranges::count(world.fs.take_log(), "list cache"), 0);
  with.subtree = "cache/b";
  EXPECT_THAT(world.scan(with).reads, IsEmpty());
}

TEST(Scanner, NestedSynclineDirectoriesAreNotRead) {
  World world;
  for (const char* file : {"copy/a", "copy/.syncline/folder", "copy/.syncline/versions/x"})
    world.write(file);
  EXPECT_THAT(world.scan().changed, ElementsAre("copy", "copy/a"));
}

TEST(Scanner, ADirectorysCtimeAndSizeAreIgnored) {
  World world;
  world.write("d/1");
  const std::int64_t mtime = world.fs.stat("d")->fingerprint.mtime_ns;
  world.learn_all();
  world.write("d/2");
  world.learn("d/2");
  world.fs.app_set_mtime("d", mtime);
  EXPECT_THAT(world.scan().reads, IsEmpty());
}

TEST(Scanner, MissingPathsComeAfterAllNewOnes) {
  World world;
  for (const char* file : {"a", "m", "z"}) world.write(file);
  world.learn_all();
  world.fs.app_rename("a", "x");
  world.fs.app_rename("z", "b");
  std::vector<std::string> order;
  for (const ReadRequest& read : world.scan().reads) order.push_back(read.path);
  EXPECT_THAT(order, ElementsAre("b", "x", "z", "a"));
}

// The index has such paths in the order of their hashes.
TEST(Scanner, LongMissingPathsComeChildrenFirst) {
  World world;
  std::vector<std::string> gone{std::string(200, 'a') + "/" + std::string(250, 'b')};
  for (int i = 0; i < 8; ++i) gone.push_back(gone.back() + "/directory-" + std::to_string(i));
  world.write(gone.back() + "/file");
  world.learn_all();
  world.fs.app_remove(gone.back() + "/file");
  std::ranges::reverse(gone);
  for (const std::string& path : gone) world.fs.app_remove(path);
  gone.insert(gone.begin(), gone.front() + "/file");
  EXPECT_EQ(world.scan().absent, gone);
}

TEST(Scanner, AModeThatIsNotSyncedIsNoDifference) {
  World world;
  world.write("program");
  world.fs.app_chmod("program", 04755);
  world.learn_all();
  OnDisk known = *world.index->get(kFolder, "program")->disk;
  known.state.content.mode = 0755;
  world.put("program", known);
  EXPECT_THAT(world.scan().reads, IsEmpty());
}

TEST(Scanner, AnotherFileSystemIsNeitherEnteredNorReportedAsMissing) {
  World world;
  for (const char* file : {"disk/1", "disk/2", "picture"}) world.write(file);
  world.learn_all();
  world.fs.app_remove("disk/1");
  world.fs.mounted.insert("disk");
  const Found found = world.scan();
  EXPECT_EQ(found.state, State::done);
  EXPECT_THAT(found.reads, IsEmpty());
  EXPECT_THAT(found.elsewhere, ElementsAre("disk"));
}

TEST(Scanner, ASubtreeIsScannedAlone) {
  World world;
  for (const char* file : {"a/1", "b/1", "b/2", "b.x", "c"}) world.write(file);
  world.learn_all();
  for (const char* path : {"a/1", "b/1", "b.x", "c"}) world.fs.app_remove(path);
  world.write("b/new");
  ScanOptions options = world.options();
  options.subtree = "b";
  const Found found = world.scan(options);
  EXPECT_THAT(found.changed, ElementsAre("b/new"));
  EXPECT_THAT(found.absent, ElementsAre("b/1"));

  options.subtree = "c";
  EXPECT_THAT(world.scan(options).absent, ElementsAre("c"));
  options.subtree = "nowhere/at/all";
  EXPECT_THAT(world.scan(options).reads, IsEmpty());
}

TEST(Scanner, EveryPathOfARenamedSubtreeHasItsOldPath) {
  World world;
  world.write("new/name/d/file");
  ScanOptions options = world.options();
  options.subtree = "new/name";
  options.moved_from = "old";
  const Found found = world.scan(options);
  ASSERT_EQ(found.reads.size(), 3u);
  EXPECT_EQ(found.reads[0].moved_from, "old");
  EXPECT_EQ(found.reads[2].path, "new/name/d/file");
  EXPECT_EQ(found.reads[2].moved_from, "old/d/file");
}

TEST(Scanner, AbsencesBeyondTheBufferAreAllReported) {
  World world;
  OnDisk disk;
  disk.state.content.kind = Kind::file;
  const std::size_t many = limits::scan_held_absences + 10;
  for (std::size_t i = 0; i < many; ++i) {
    Record live;
    live.folder = kFolder;
    live.path = "f" + std::to_string(i);
    live.dot = {ActorId::from("fedcba9876543210"), i + 1};
    live.content.kind = Kind::file;
    disk.dot = live.dot;
    world.index->put(kFolder, live.path, {live, disk});
  }
  ASSERT_TRUE(world.index->commit());
  world.write("here");
  world.learn("here");
  ScanOptions options = world.options();
  options.accept_deletions = true;
  const Found found = world.scan(options, 1000);
  EXPECT_EQ(found.absent.size(), many);
  EXPECT_TRUE(
      std::is_sorted(found.absent.rend() - limits::scan_held_absences, found.absent.rend()));
}

TEST(Scanner, AnUnsupportedFileTypeIsReported) {
  std::string pattern = (std::filesystem::temp_directory_path() / "syncline-scan-XXXXXX").string();
  const std::string root = mkdtemp(pattern.data());
  ASSERT_EQ(mkfifo((root + "/fifo").c_str(), 0600), 0);
  std::filesystem::create_directory(root + "/.syncline");
  auto fs = open_file_system(root);
  ASSERT_TRUE(fs);
  World world;
  const IndexReader reader(*world.kv);
  Scanner scanner(**fs, reader, world.options());
  const ScanSlice slice = scanner.step(100);
  EXPECT_EQ(slice.state, State::done);
  EXPECT_THAT(slice.reads, IsEmpty());
  ASSERT_EQ(slice.problems.size(), 1u);
  EXPECT_EQ(slice.problems[0].path, "fifo");
  std::filesystem::remove_all(root);
}

// The scanner against the difference of two sets, on random trees with names on both sides of '/'
// in byte order, and with paths beyond the length of a key of the index.
class ScannerModel : public ::testing::TestWithParam<unsigned> {
 protected:
  std::string name() {
    static const std::vector<std::string> names{"a", "a!", "a.b", "b", "\x01", "z\xff", "0"};
    if (random_() % 8 == 0) return std::string(200, 'L') + names[random_() % names.size()];
    return names[random_() % names.size()];
  }
  std::string place() {
    std::string out = name();
    for (auto depth = random_() % 5; depth > 0; --depth) out += "/" + name();
    return out;
  }
  void grow(std::size_t steps) {
    for (std::size_t i = 0; i < steps; ++i) {
      const std::string path = place();
      bool blocked = world_.fs.stat(path).has_value();
      for (std::size_t at = path.find('/'); at != path.npos; at = path.find('/', at + 1)) {
        const auto stat = world_.fs.stat(path.substr(0, at));
        blocked = blocked || (stat && stat->type != FileType::directory);
      }
      if (!blocked) world_.write(path);
    }
  }
  void shrink(std::size_t steps) {
    for (std::size_t i = 0; i < steps; ++i) {
      const auto paths = world_.paths();
      if (paths.size() < 2) return;
      const std::string& path = paths[random_() % paths.size()];
      const auto stat = world_.fs.stat(path);
      if (stat->type == FileType::directory && !world_.fs.list(path)->empty()) continue;
      world_.fs.app_remove(path);
    }
  }
  std::mt19937 random_{GetParam()};
  World world_;
};

TEST_P(ScannerModel, FindsExactlyTheDifferencesBetweenDiskAndIndex) {
  grow(40);
  world_.learn_all();
  grow(10);
  shrink(15);
  std::set<std::string> changed, absent;
  std::map<std::string, FileStat> disk;
  for (const std::string& path : world_.paths()) disk[path] = *world_.fs.stat(path);
  std::map<std::string, DiskState> known;
  for (const auto& [path, entry] : world_.index->below(kFolder, "", "", 100'000))
    known[path] = entry.disk->state;
  for (const auto& [path, stat] : disk) {
    if (random_() % 10 == 0 && stat.type == FileType::file) {
      world_.fs.app_chmod(path, 0600 + random_() % 2);
      changed.insert(path);
    }
    const auto before = known.find(path);
    if (before == known.end() || before->second.fingerprint.inode != stat.fingerprint.inode ||
        (stat.type != FileType::directory &&
         before->second.fingerprint.mtime_ns != stat.fingerprint.mtime_ns)) {
      changed.insert(path);
    }
  }
  for (const auto& [path, state] : known) {
    if (!disk.contains(path)) absent.insert(path);
  }
  for (const std::size_t budget : {std::size_t{1}, std::size_t{5}, std::size_t{10'000}}) {
    const Found found = world_.scan(world_.options(), budget);
    EXPECT_EQ(found.state, State::done);
    EXPECT_EQ(std::set(found.changed.begin(), found.changed.end()), changed);
    EXPECT_EQ(std::set(found.absent.begin(), found.absent.end()), absent);
    EXPECT_EQ(found.reads.size(), changed.size() + absent.size()) << "each once";
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, ScannerModel, ::testing::Range(1u, 61u));

}  // namespace
}  // namespace syncline::scans::scanner_cases
