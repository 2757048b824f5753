#include <dirent.h>
#include <linux/fs.h>
#include <sys/syscall.h>

#include <atomic>
#include <random>
#include <set>
#include <thread>

#include "tests/unit/storage/watch/watcher_support.h"

// Random changes of a tree by another thread while the watcher follows. What must hold at the end,
// whatever was interleaved: every directory is watched under its right path, and reading the paths
// that the events named was enough to know the tree.
namespace syncline::watcher_churn_cases {
namespace {

namespace fs = std::filesystem;

class Churn {
 public:
  Churn(WatchedFolder& folder, unsigned seed) : folder_(folder), random_(seed) {}

  void step() {
    const std::string a = place(), b = place();
    std::error_code ignored;
    switch (random_() % 10) {
      case 0:
      case 1:
      case 2:
        fs::create_directories(a, ignored);
        break;
      case 3:
      case 4:
      case 5:
        write(a + "/f" + std::to_string(++files_));
        break;
      case 6:
      case 7:
        fs::rename(a, b, ignored);
        break;
      case 8:
        if (random_() % 3 != 0) {
          syscall(SYS_renameat2, AT_FDCWD, a.c_str(), AT_FDCWD, b.c_str(), RENAME_EXCHANGE);
        } else {
          fs::remove_all(a, ignored);
        }
        break;
      default:
        fs::rename(a, folder_.outside("parked"), ignored);
        fs::rename(folder_.outside("parked"), b, ignored);
        fs::remove_all(folder_.outside("parked"), ignored);
    }
  }

  // Renames a directory, or takes the last such rename back.
  void swing() {
    const bool back = std::exchange(away_, false);
    if (!back) {
      from_ = place();
      to_ = place();
    }
    away_ = ::rename(from_.c_str(), to_.c_str()) == 0 && !back;
    std::swap(from_, to_);
  }

 private:
  // One of few names at each depth, so that places collide.
  std::string place() {
    std::string out = folder_.path(names_[random_() % 4]);
    for (auto depth = random_() % 4; depth > 0; --depth)
      out += "/" + std::string(names_[random_() % 4]);
    return out;
  }
  static void write(const std::string& file) {
    const int fd = ::open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    if (fd >= 0) ::close(fd);
  }

  static constexpr const char* names_[] = {"a", "b", "c", "d"};
  WatchedFolder& folder_;
  std::mt19937 random_;
  int files_ = 0;
  std::string from_, to_;
  bool away_ = false;
};

// Believes what it finds at the paths that events name, and nothing else.
class Believer {
 public:
  explicit Believer(WatchedFolder& folder) : folder_(folder) {}

  void hear(const std::vector<WatchEvent>& events) {
    for (const WatchEvent& event : events) {
      for (const std::string& path : {event.path, event.from}) {
        if (!path.empty()) read_path(path);
        if (event.kind == WatchEvent::Kind::rescan || (event.subtree && !path.empty()))
          scan_below(path);
      }
      if (event.kind == WatchEvent::Kind::arrived && event.directory) scan_again_below(event.path);
    }
  }
  void scan_below(const std::string& directory) {
    const std::string prefix = directory.empty() ? "" : directory + "/";
    std::erase_if(known_, [&](const auto& item) { return item.first.starts_with(prefix); });
    for (const auto& [path, inode] : tree(directory)) known_[path] = inode;
  }
  void scan_again_below(const std::string& directory) {
    std::vector<std::string> paths;
    for (const auto& [path, inode] : known_)
      if (path.starts_with(directory + "/")) paths.push_back(path);
    for (const std::string& path : paths) read_path(path);
  }
  using Tree = std::map<std::string, ino_t>;
  const Tree& known() const { return known_; }
  // What vanishes meanwhile is left out, and nothing else.
  Tree tree(const std::string& directory) const {
    Tree out;
    DIR* dir = ::opendir(folder_.path(directory).c_str());
    if (dir == nullptr) return out;
    while (const dirent* entry = ::readdir(dir)) {
      const std::string name = entry->d_name;
      if (name == "." || name == ".." || name == ".syncline") continue;
      const std::string path = directory.empty() ? name : directory + "/" + name;
      if (const ino_t inode = inode_of(path)) out[path] = inode;
      if (entry->d_type == DT_DIR) out.merge(tree(path));
    }
    ::closedir(dir);
    return out;
  }

 private:
  ino_t inode_of(const std::string& path) const {
    struct stat found{};
    return ::lstat(folder_.path(path).c_str(), &found) == 0 ? found.st_ino : 0;
  }
  void read_path(const std::string& path) {
    const ino_t inode = inode_of(path);
    if (inode != 0) {
      known_[path] = inode;
    } else {
      known_.erase(path);
    }
  }

  WatchedFolder& folder_;
  Tree known_;
};

// Lets an application act after each of the watcher's calls, without a thread.
class InterruptedInotify final : public InotifyCalls {
 public:
  explicit InterruptedInotify(const std::function<void()>& interrupt) : interrupt_(interrupt) {}
  int fd() const override { return real_->fd(); }
  int add(int directory, bool is_root) override { return after(real_->add(directory, is_root)); }
  void remove(int watch) override {
    real_->remove(watch);
    after(0);
  }
  int read(std::span<char> into) override { return after(real_->read(into)); }

 private:
  int after(int result) {
    if (interrupt_) interrupt_();
    return result;
  }
  const std::unique_ptr<InotifyCalls> real_ = *make_inotify();
  const std::function<void()>& interrupt_;
};

void expect_tree_known(WatchedFolder& folder, Believer& believer) {
  folder.pump();
  believer.hear(std::exchange(folder.events, {}));
  const Believer::Tree tree = believer.tree("");
  for (const auto& [path, inode] : tree)
    EXPECT_TRUE(believer.known().contains(path)) << path << " was not mentioned";
  for (const auto& [path, inode] : believer.known()) {
    const auto now = tree.find(path);
    EXPECT_TRUE(now != tree.end() && now->second == inode)
        << path << " was not mentioned when it went";
  }
  EXPECT_EQ(folder.watcher->health().problem, "");
  folder.expect_all_watched();
}

class WatcherChurn : public ::testing::TestWithParam<unsigned> {};

TEST_P(WatcherChurn, ReadingTheReportedPathsGivesTheFinalTree) {
  WatchedFolder folder;
  folder.open();
  ASSERT_EQ(folder.events.size(), 1u);  // the first rescan, of nothing
  folder.events.clear();
  static constexpr std::size_t budgets[] = {1, 10, 1000};
  folder.budget = budgets[GetParam() % 3];
  Believer believer(folder);
  Churn churn(folder, GetParam());
  std::atomic<bool> done = false;
  std::thread writer([&] {
    for (int i = 0; i < 400; ++i) churn.step();
    done = true;
  });
  // Odd seeds follow closely, even ones fall far behind.
  if (GetParam() % 2 == 0) writer.join();
  EXPECT_TRUE(folder.pump_until([&] {
    believer.hear(std::exchange(folder.events, {}));
    return done.load();
  }));
  if (writer.joinable()) writer.join();
  expect_tree_known(folder, believer);
}

// For a longer search: --gtest_shuffle --gtest_repeat=N, which varies the seeds.
TEST_P(WatcherChurn, ChangesBetweenTheWatchersSystemCallsAreFollowed) {
  const int shuffled =
      GTEST_FLAG_GET(shuffle) ? ::testing::UnitTest::GetInstance()->random_seed() : 0;
  const unsigned seed = GetParam() + 100 * static_cast<unsigned>(shuffled);
  SCOPED_TRACE(seed);
  WatchedFolder folder;
  std::function<void()> interrupt;
  folder.open(std::make_unique<InterruptedInotify>(interrupt));
  folder.budget = seed % 2 == 0 ? 3 : 1000;
  Believer believer(folder);
  Churn churn(folder, seed);
  std::mt19937 random(~seed);
  int steps = 0;
  interrupt = [&] {
    while (steps < 150 && random() % 100 < 20 + seed % 3 * 30) {
      if (++steps % 3 == 0) {
        churn.step();
      } else {
        churn.swing();
      }
    }
  };
  while (steps < 150) {
    folder.drain();
    ASSERT_EQ(folder.watcher->health().problem, "");
    believer.hear(std::exchange(folder.events, {}));
  }
  expect_tree_known(folder, believer);
}

// Renames `from` to `to` and back, at each pair of the watcher's first system calls.
void swing_at_every_moment(const std::string& from, const std::string& to) {
  for (int away = 1; away <= 8; ++away) {
    for (int back = away + 1; back <= away + 2; ++back) {
      SCOPED_TRACE(::testing::Message() << "away at " << away << ", back at " << back);
      WatchedFolder folder;
      std::function<void()> interrupt;
      folder.make("known");
      folder.open(std::make_unique<InterruptedInotify>(interrupt));
      folder.make("new/a/b");
      int calls = 0;
      interrupt = [&] {
        if (++calls == away) folder.rename(from, to);
        if (calls == back) folder.rename(to, from);
      };
      while (folder.drain() || calls < back) ASSERT_EQ(folder.watcher->health().problem, "");
      ASSERT_EQ(folder.watcher->health().problem, "");
      folder.expect_all_watched();
    }
  }
}

TEST(WatcherGap, ADirectoryThatWasAwayForItsListingIsListedLater) {
  swing_at_every_moment("new", "old");
}

TEST(WatcherGap, ADirectoryThatWasMetUnderTwoNamesIsNoSecondMount) {
  swing_at_every_moment("known", "new/visitor");
}

// Whoever scans below a renamed directory sees what is in new ones before they are watched.
TEST(WatcherGap, APathRemovedBeforeItsDirectoryWasWatchedIsReadAgain) {
  WatchedFolder folder;
  folder.make("a");
  folder.open();
  folder.events.clear();
  Believer believer(folder);
  folder.rename("a", "b");
  folder.make("b/new/gone");
  folder.budget = 1;
  while (folder.events.empty()) folder.drain();  // of the rename, not of what is new
  believer.hear(std::exchange(folder.events, {}));
  ASSERT_TRUE(believer.known().contains("b/new/gone"));
  fs::remove(folder.path("b/new/gone"));
  folder.budget = 1000;
  folder.pump();
  believer.hear(std::exchange(folder.events, {}));
  EXPECT_TRUE(believer.known().contains("b/new"));
  EXPECT_FALSE(believer.known().contains("b/new/gone"));
}

INSTANTIATE_TEST_SUITE_P(Seeds, WatcherChurn, ::testing::Range(1u, 25u));

}  // namespace
}  // namespace syncline::watcher_churn_cases
