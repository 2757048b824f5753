// The application attacks the node, which runs as root, on a real disk. Each race runs for
// SYNCLINE_RACE_SECONDS (default: 1).
#include <fcntl.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <thread>

#include "storage/folder/hash.h"
#include "storage/folder/names.h"
#include "storage/folder/staging.h"
#include "tests/unit/needs.h"
#include "tests/unit/storage/folder/folder_support.h"

namespace syncline::testing::hostile_cases {
namespace {

using Outcome = ApplyResult::Outcome;
constexpr uid_t kSite = 33;

class HostileApplication : public ::testing::Test, public Bench {
 protected:
  HostileApplication() : Bench(Disk::real) {}
  void SetUp() override {
    SKIP_UNLESS(::geteuid() == 0 && ::chown(at("").c_str(), kSite, kSite) == 0, "root");
  }
  std::string at(const std::string& path) const { return world->where() + '/' + path; }
  FileStat stat(const std::string& path) const { return world->fs().stat(path).value(); }
  std::unique_ptr<File> open(const std::string& path) const {
    return world->fs().open(path).value();
  }
  bool exchange(const std::string& a, const std::string& b) const {
    return ::renameat2(AT_FDCWD, at(a).c_str(), AT_FDCWD, at(b).c_str(), RENAME_EXCHANGE) == 0;
  }
  void give_everything_to_the_site() const {
    for (const auto& entry : std::filesystem::recursive_directory_iterator(at("")))
      ASSERT_EQ(::lchown(entry.path().c_str(), kSite, kSite), 0);
  }

  // Repeats `node` as root and `attack` as the site's user. Fails if `prize` changes owner or mode.
  void race(File& prize, const std::function<void()>& node, const std::function<void()>& attack) {
    const char* seconds = std::getenv("SYNCLINE_RACE_SECONDS");
    const auto end =
        std::chrono::steady_clock::now() + std::chrono::seconds(seconds ? std::atoi(seconds) : 1);
    const FileStat before = prize.stat().value();
    const std::jthread application([&](const std::stop_token& stop) {
      // this thread only
      ::setfsgid(kSite);
      ::setfsuid(kSite);
      while (!stop.stop_requested()) attack();
    });
    std::size_t rounds = 0;
    for (; std::chrono::steady_clock::now() < end; ++rounds) {
      node();
      const FileStat now = prize.stat().value();
      ASSERT_EQ(now.mode, before.mode) << "in round " << rounds;
      ASSERT_EQ(now.uid, before.uid) << "in round " << rounds;
    }
    std::printf("no win in %zu rounds\n", rounds);
  }

  void race_for_the_mode_of(const std::string& prize) {
    world->make_directory("d");
    const auto target = open("d");
    const auto change_mode = [&] {
      ASSERT_TRUE(target->set_attributes(0750, std::nullopt));
      put("d", directory(06777), {directory(0750), {}});
    };
    race(*open(prize), change_mode, [&] { exchange("d", prize); });
  }
};

TEST_F(HostileApplication, CannotRaceToGiveAProgramTheModeOfADirectory) {
  world->write("program", "root's");
  race_for_the_mode_of("program");
}

TEST_F(HostileApplication, CannotRaceToOpenThePrivateDirectory) {
  race_for_the_mode_of(".syncline");
}

TEST_F(HostileApplication, CannotRaceInAPlantedStagingDirectory) {
  give_everything_to_the_site();
  std::vector<int> held;  // the application keeps its directories open
  for (unsigned i = 0; i < folder_names::kBuildingDirectories; ++i)
    held.push_back(::open(at(folder_names::building_directory(i)).c_str(), O_PATH));
  reopen();
  world->write("program", "root's");
  const auto make_directory = [&] {
    put("d", directory(06755));
    if (::rmdir(at("d").c_str()) != 0) {
      exchange("d", "program");
      ::rmdir(at("d").c_str());
    }
  };
  std::size_t swaps = 0;
  race(*open("program"), make_directory, [&] {
    for (const int fd : held) {
      std::error_code denied;
      for (std::filesystem::directory_iterator it("/proc/self/fd/" + std::to_string(fd), denied),
           end;
           it != end; it.increment(denied))
        swaps += ::renameat2(AT_FDCWD, at("program").c_str(), fd, it->path().filename().c_str(),
                             RENAME_EXCHANGE) == 0;
    }
  });
  EXPECT_EQ(swaps, 0u);
  for (const int fd : held) ::close(fd);
}

TEST_F(HostileApplication, CannotRaceToGetRootsDirectoryAsAMissingParent) {
  world->make_directory("roots");
  const auto prize = open("roots");
  const auto make_parent = [&] {
    put("parent/file", "x");
    for (const std::string name : {"parent", "roots"}) ::unlink(at(name + "/file").c_str());
    // Out of the application's reach, so that only the new directory is removed.
    for (const std::string name : {"parent", "roots"})
      ::rename(at(name).c_str(), at(".syncline/" + name).c_str());
    for (const std::string name : {".syncline/parent", ".syncline/roots"}) {
      const auto moved = world->fs().stat(name);  // the race may have kept "parent" from being made
      const bool is_prize = moved && moved->fingerprint.inode == prize->stat()->fingerprint.inode;
      if (is_prize) {
        ::rename(at(name).c_str(), at("roots").c_str());
      } else {
        ::rmdir(at(name).c_str());
      }
    }
  };
  race(*prize, make_parent, [&] { exchange("parent", "roots"); });
}

TEST_F(HostileApplication, ChangesMeantForADirectoryNeverReachAFile) {
  world->write("file", "root's");
  EXPECT_FALSE(world->fs().set_attributes("file", 02755, std::nullopt));
  EXPECT_FALSE(world->fs().set_attributes("file", std::nullopt, 1));
  EXPECT_FALSE(world->fs().set_owner("file", kSite, kSite));
}

TEST_F(HostileApplication, ADirectorysSetUserIdBitIsNeitherSentNorApplied) {
  ASSERT_EQ(put("d", directory(06755)).outcome, Outcome::applied);
  EXPECT_EQ(stat("d").mode, 02755u);
  world->chmod("d", 06755);
  EXPECT_EQ(known("d").content.mode, 02755u);
}

TEST_F(HostileApplication, OwnerAndModeOfStagingAreRestoredBeforeItsNextUse) {
  ASSERT_TRUE(folder->staging().write(key.hash("a"), 0, "a"));
  give_everything_to_the_site();
  world->chmod(".syncline/staging", 0777);
  ASSERT_TRUE(folder->staging().write(key.hash("b"), 0, "b"));
  EXPECT_EQ(stat(".syncline/staging").uid, 0u);
  EXPECT_EQ(stat(".syncline/staging").mode, 0700u);
}

TEST_F(HostileApplication, AnotherUsersMarkerInAStickyDirectoryIsRefused) {
  give_everything_to_the_site();
  ASSERT_EQ(::chown(at("").c_str(), 0, 0), 0);
  world->chmod("", 01777);
  EXPECT_FALSE(Folder::open(world->fs(), key, identity));
}

TEST_F(HostileApplication, LinksPlantedInStagingAreNeitherWrittenNorGivenAway) {
  world->write("passwd", "root");
  world->link("passwd", folder_names::part(key.hash("evil")));
  world->link("passwd", folder_names::staged(key.hash("mine")));
  EXPECT_TRUE(folder->staging().write(key.hash("evil"), 0, "evil"));
  EXPECT_EQ(put("a", file("mine")).outcome, Outcome::no_content);
  EXPECT_EQ(world->read("passwd"), "root");
  EXPECT_EQ(stat("passwd").uid, 0u);
}

TEST_F(HostileApplication, AHardLinkToAPrivateFileIsNotRead) {
  world->write("shadow", "secret");
  world->chmod("shadow", 0640);
  world->link("shadow", "link");
  EXPECT_EQ(folder->observe("link", {}).state, Observation::State::failed);
  EXPECT_EQ(folder->observe("link", {}, Reading::new_file).state, Observation::State::failed);
  EXPECT_EQ(folder->observe("link", {}).type, FileType::file) << "for the ignore rules";
  EXPECT_FALSE(folder->staging().copy(key.hash("secret"), 6, "link"));
  give_everything_to_the_site();
  EXPECT_EQ(folder->observe("link", {}).state, Observation::State::present) << "the site's own";
}

TEST_F(HostileApplication, ANewModeDoesNotReachTheOtherNamesOfAFile) {
  world->write("passwd", "root");
  world->chmod("passwd", 0644);
  world->link("passwd", "link");
  ASSERT_EQ(put("link", file("root", 0666), known("link")).outcome, Outcome::applied);
  EXPECT_EQ(known("link").content, file("root", 0666));
  EXPECT_EQ(stat("passwd").mode, 0644u);
}

TEST_F(HostileApplication, AFileLargerThanItsDiskIsNotRead) {
  const std::uint64_t disk = world->fs().usage().value().total.bytes;
  world->write("holes", "");
  std::filesystem::resize_file(at("holes"), disk + (std::uint64_t{65} << 30));
  const Observation seen = folder->observe("holes", {});
  EXPECT_EQ(seen.state, Observation::State::unsupported);
  EXPECT_NE(seen.problem.find("remove or ignore it"), std::string::npos) << seen.problem;
}

TEST_F(HostileApplication, ADeletedFileIsNotReadToItsEnd) {
  constexpr std::uint64_t size = 256 << 20;
  world->write("holes", "");
  std::filesystem::resize_file(at("holes"), size);
  const auto holes = open("holes");
  EXPECT_TRUE(hash_untrusted(world->fs(), *holes, size / 2, key));
  world->remove("holes");
  const auto hashed = hash_untrusted(world->fs(), *holes, size, key);
  ASSERT_FALSE(hashed);
  EXPECT_EQ(hashed.error().code, Error::Code::busy);
}

}  // namespace
}  // namespace syncline::testing::hostile_cases
