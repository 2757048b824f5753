#include <gmock/gmock.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::windows_member_cases {
namespace {

using ::testing::HasSubstr;

// Node 0 runs Linux, node 1 Windows.
class WindowsMemberTest : public ::testing::Test, public ReplicaFarm {
 protected:
  WindowsMemberTest() : ReplicaFarm(2, true) {
    disk(0).with_fine_timestamps();
    disk(1).as_windows();
    machines[1].folder->configure({});
    feed(1, DiskOpened{1, kWindowsDisk});
    feed(0, ScanFinished{1});
    feed(1, ScanFinished{1});
    link_all();
    pass(5);
  }
  MemoryFileSystem& disk(std::size_t n) { return *machines[n].disk; }
  void pass(int seconds) {
    for (int i = 0; i < 10 * seconds; ++i) advance(100);
  }
  std::string status() {
    std::string out;
    for (const ProblemView& p : machines[1].replica->problems())
      out += p.path + ": " + p.text + "\n";
    return out;
  }
  void expect_never_there(const std::string& path) {
    const auto id = machines[0].replica->start_wait(1, path, {}, now());
    pass(2);
    const WaitView view = machines[0].replica->wait_state(id.value());
    EXPECT_TRUE(view.over && !view.done);
    EXPECT_EQ(view.never, std::vector{node(1)});
  }
};

TEST_F(WindowsMemberTest, AnUnsupportedNameIsReportedAndStaysOnOtherServers) {
  upload(0, "10:42.jpg", "x");
  expect_never_there("10:42.jpg");
  observe(1, "10:42.jpg");
  pass(20);
  EXPECT_EQ(status(),
            "10:42.jpg: Windows does not support this name: it contains ':'; rename it on another "
            "server\n");
  EXPECT_EQ(shown(0, "10:42.jpg"), "x");
  EXPECT_TRUE(machines[1].replica->readiness().takes_readers());
}

TEST_F(WindowsMemberTest, ANameThatDiffersOnlyInCaseWaitsUntilItIsFree) {
  upload(0, "A.jpg", "first");
  pass(1);
  upload(0, "a.jpg", "second");
  expect_never_there("a.jpg");
  EXPECT_THAT(status(), HasSubstr("'a.jpg' differs only in case from 'A.jpg'"));
  EXPECT_EQ(shown(1, "A.jpg"), "first");
  bool fetched = false;
  held = [&](const Packet& packet) {
    fetched |= packet.is<Want>();
    return false;
  };
  pass(70);
  EXPECT_FALSE(fetched);
  disk(1).app_remove("A.jpg");
  observe(1, "A.jpg");
  pass(2);
  EXPECT_EQ(shown(0, "a.jpg") + shown(1, "a.jpg") + status(), "secondsecond");
}

TEST_F(WindowsMemberTest, AllLargeFilesFollowSoonOnceTheNameOfTheirDirectoryIsFree) {
  upload(0, "D", "in the way");
  pass(1);
  disk(0).app_make_directory("d");
  observe(0, "d");
  const std::string names = "abcdefghij";
  for (const char name : names) upload(0, {'d', '/', name}, std::string(2 << 20, name));
  pass(10);
  EXPECT_THAT(status(), HasSubstr("'d/j' differs only in case from 'D'"));
  disk(0).app_remove("D");
  observe(0, "D");
  pass(5);
  for (const char name : names) EXPECT_EQ(shown(1, {'d', '/', name}).size(), 2u << 20) << name;
}

TEST_F(WindowsMemberTest, ALockedFileIsReportedAndReplacedLater) {
  upload(0, "a", "old");
  pass(1);
  auto lock = disk(1).app_lock("a");
  upload(0, "a", "new");
  pass(10);
  EXPECT_EQ(status(), "a: the local file cannot be replaced yet: another program has 'a' open\n");
  EXPECT_EQ(shown(1, "a"), "old");
  lock.reset();
  pass(6);
  EXPECT_EQ(shown(1, "a") + status(), "new");
}

TEST_F(WindowsMemberTest, APrivateFileStaysPrivateThroughAnEditAndARename) {
  disk(0).app_write("a", "old");
  disk(0).app_chmod("a", 0600);
  observe(0, "a");
  pass(1);
  const VersionVector before = machines[1].index->vector();
  observe(1, "a");
  EXPECT_EQ(machines[1].index->vector(), before) << "neither mode nor mtime is news";
  disk(1).app_replace("a", "new");
  observe(1, "a");
  disk(1).app_rename("a", "b");
  observe(1, "b");
  observe(1, "a");
  pass(2);
  ASSERT_EQ(shown(0, "b"), "new");
  EXPECT_EQ(disk(0).app_stat("b")->mode, 0600u);
}

TEST_F(WindowsMemberTest, APrivateDirectoryStaysPrivateThroughARenameWhileTheNodeIsDown) {
  disk(0).app_make_directory("a", 0700);
  observe(0, "a");
  upload(0, "a/f", "secret");
  pass(1);
  restart(1);
  disk(1).app_rename("a", "b");
  disk(1).app_make_directory("a");
  disk(1).app_make_directory("new");
  feed(1, DiskOpened{1, kWindowsDisk});
  for (const char* path : {"a", "b", "b/f", "new", "a/f"}) observe(1, path);
  feed(1, ScanFinished{1});
  link(0, 1);
  pass(5);
  ASSERT_EQ(shown(0, "b/f"), "secret");
  EXPECT_EQ(disk(0).app_stat("b")->mode, 0700u);
  EXPECT_EQ(disk(0).app_stat("new")->mode, 0755u);
}

TEST_F(WindowsMemberTest, ALargeIndexIsSearchedForARenamedDirectoryInSeveralSteps) {
  disk(0).app_make_directory("private", 0700);
  observe(0, "private");
  pass(1);
  for (std::size_t n = 0; n < 2500; ++n)  // deleted paths, which sort before it
    machines[1].index->put(1, std::to_string(n),
                           {.live = Record{.folder = 1, .path = std::to_string(n)}});
  restart(1);
  disk(1).app_rename("private", "renamed");
  feed(1, DiskOpened{1, kWindowsDisk});
  feed(1, ScanFound{1, {{.path = "renamed", .directory = true}}});
  read_once(1);
  EXPECT_FALSE(machines[1].index->get(1, "renamed"));
  feed(1, ScanFound{1, {{.path = "private", .directory = true, .missing = true}}});
  pass(1);
  EXPECT_EQ(machines[1].index->get(1, "renamed").value().live.value().content.mode, 0700u);
}

}  // namespace
}  // namespace syncline::testing::windows_member_cases
