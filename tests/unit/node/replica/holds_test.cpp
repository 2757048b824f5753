// Ignored paths, and folders that only send or only receive, decided by replicas in memory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::holds_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Farm = testing::ReplicaFarm;

// Of the paths held at a node: "path" or "path (changed here)".
std::vector<std::string> listed(Farm& farm, std::size_t n) {
  std::vector<std::string> out;
  for (const HeldView& v : farm.machines[n].replica->held(1, 100))
    out.push_back(v.path + (v.held == Held::unpublished ? " (changed here)" : ""));
  return out;
}

// A read of every path that is on the disk or in the index, the leaves first, as after a change of
// the rules.
void scan(Farm& farm, std::size_t n) {
  std::set<std::string, std::greater<>> paths;
  for (const std::string& path : farm.machines[n].disk->app_paths())
    if (!path.empty() && !path.starts_with(".syncline/") && path != ".syncline") paths.insert(path);
  for (const auto& [path, entry] : farm.machines[n].index->below(1, "", "", SIZE_MAX))
    paths.insert(path);
  for (const std::string& path : paths) farm.observe(n, path);
  farm.feed(n, ScanFinished{1});
  farm.run();
}

void rule(Farm& farm, std::size_t n, const std::string& text) {
  farm.feed(n, IgnoreChanged{1, std::make_shared<IgnoreRules>(IgnoreRules::parse(text))});
  scan(farm, n);
  farm.advance(10);
  farm.advance(10);
  farm.advance(10);
}

void make(Farm& farm, std::size_t n, const std::string& directory) {
  farm.machines[n].disk->app_make_directory(directory);
  farm.observe(n, directory);
}
void upload(Farm& farm, std::size_t n, const std::string& path, const std::string& bytes) {
  farm.upload(n, path, bytes);
  farm.run();
  farm.advance(100);
}
void remove(Farm& farm, std::size_t n, const std::string& path) {
  farm.machines[n].disk->app_remove(path);
  farm.observe(n, path);
  farm.run();
  farm.advance(100);
}
std::uint64_t pending(Farm& farm, std::size_t n) {
  return farm.machines[n].index->counts(1).pending;
}

void start(Farm& farm) {
  for (std::size_t n = 0; n < farm.machines.size(); ++n) farm.feed(n, ScanFinished{1});
  farm.link_all();
}

class IgnoreTest : public ::testing::Test {
 protected:
  IgnoreTest() { start(farm_); }
  Farm farm_{3, true};
};

TEST_F(IgnoreTest, RemoteChangesToIgnoredPathsAreRecordedButNotApplied) {
  for (const std::size_t n : {0u, 1u}) rule(farm_, n, "*.tmp\n");
  upload(farm_, 2, "a.tmp", "theirs");
  upload(farm_, 2, "a.jpg", "picture");
  EXPECT_EQ(farm_.shown(0, "a.tmp"), "(nothing)");
  EXPECT_EQ(farm_.shown(1, "a.jpg"), "picture");
  ASSERT_TRUE(farm_.machines[0].index->get(1, "a.tmp"));
  EXPECT_EQ(farm_.machines[0].index->get(1, "a.tmp")->live->content.size, 6u);
  EXPECT_EQ(pending(farm_, 0), 0u);
  EXPECT_EQ(farm_.machines[0].replica->problems().size(), 0u);

  upload(farm_, 0, "a.tmp", "mine");
  upload(farm_, 0, "b.tmp", "mine");
  EXPECT_EQ(farm_.shown(2, "a.tmp"), "theirs");
  EXPECT_EQ(farm_.shown(2, "b.tmp"), "(nothing)");
  remove(farm_, 2, "a.tmp");
  EXPECT_EQ(farm_.shown(0, "a.tmp"), "mine");
}

TEST_F(IgnoreTest, AFailedReadIsReportedUnlessThePathIsCertainlyIgnored) {
  rule(farm_, 0, ".*/\n+ *.d/\n*.d\n*.tmp\n");
  const auto fail_to_read = [this](const std::string& path, FileType type,
                                   ProblemKind kind = ProblemKind::disk_error) {
    Observation failed;
    failed.state = Observation::State::failed;
    failed.path = path;
    failed.type = type;
    failed.problem = "cannot be read";
    failed.problem_kind = kind;
    farm_.tell(0, failed);
  };
  fail_to_read(".cache", FileType::directory);
  fail_to_read("main.d", FileType::file);
  fail_to_read("unknown.tmp", FileType::other);
  fail_to_read(".mount", FileType::other, ProblemKind::permission_denied);
  EXPECT_THAT(farm_.machines[0].replica->problems(), IsEmpty());

  fail_to_read(".htaccess", FileType::file);
  fail_to_read("conf.d", FileType::directory);
  fail_to_read(".unknown", FileType::other);
  EXPECT_THAT(farm_.machines[0].replica->unread_paths(1),
              ElementsAre(".htaccess", ".unknown", "conf.d"));
  EXPECT_EQ(farm_.machines[0].replica->problems().size(), 3u);
}

TEST_F(IgnoreTest, NewlyIgnoredFilesStayOnAllNodes) {
  make(farm_, 0, "cache");
  upload(farm_, 0, "cache/x", "bytes");
  upload(farm_, 0, "y", "bytes");
  for (const std::size_t n : {0u, 1u, 2u}) rule(farm_, n, "cache/\n");
  EXPECT_EQ(farm_.shown(1, "cache/x"), "bytes");
  farm_.machines[0].disk->app_write("cache/x", "changed");
  farm_.observe(0, "cache/x");
  farm_.machines[1].disk->app_remove("cache/x");
  scan(farm_, 1);
  farm_.advance(1000);
  EXPECT_EQ(farm_.shown(0, "cache/x"), "changed");
  EXPECT_EQ(farm_.shown(1, "cache/x"), "(nothing)");
  EXPECT_EQ(farm_.shown(2, "cache/x"), "bytes");
  for (const std::size_t n : {0u, 1u, 2u}) {
    EXPECT_EQ(farm_.machines[n].index->get(1, "cache/x")->live->content.kind, Kind::file) << n;
    EXPECT_EQ(pending(farm_, n), 0u) << n;
  }
}

// A hostile member may send what nodes have left behind further down in a folder.
TEST_F(IgnoreTest, ANestedSynclineDirectoryIsNeverApplied) {
  make(farm_, 0, "d");
  farm_.run();
  for (const std::size_t n : {0u, 1u}) rule(farm_, n, "");
  const std::string path = "d/.syncline/folder";
  Record theirs = *farm_.machines[1].index->get(1, "d")->live;
  theirs.path = path;
  theirs.hlc = theirs.hlc.next();
  theirs.content.kind = Kind::file;
  theirs.content.size = 6;
  theirs.content.hash = {{7}};
  Entries entries = Farm::log_of(2, {theirs});
  entries.items[0].attachment = Entries::Attachment{Encoding::raw, Bytes("marker")};
  for (const std::size_t n : {0u, 1u}) farm_.feed(n, Received{Farm::node(2), encode(entries)});
  for (int i = 0; i < 5; ++i) farm_.advance(1000);
  EXPECT_EQ(farm_.shown(1, path), "(nothing)");
  EXPECT_EQ(pending(farm_, 1), 0u);
  EXPECT_EQ(farm_.machines[1].replica->problems().size(), 0u);

  remove(farm_, 0, "d");
  for (int i = 0; i < 5; ++i) farm_.advance(1000);
  for (const std::size_t n : {0u, 1u})
    EXPECT_FALSE(farm_.machines[n].disk->stat("d")) << "it keeps no directory alive";
}

// When a path stops being ignored, an edit is published but its absence is not.
TEST_F(IgnoreTest, APathThatIsNoLongerIgnoredSyncsAgainWithoutDeletions) {
  for (const char* path : {"gone", "changed", "same", "theirs"}) upload(farm_, 0, path, "first");
  rule(farm_, 1, "gone\nchanged\nsame\ntheirs\n");
  farm_.machines[1].disk->app_remove("gone");
  farm_.now_ms += 5000;
  farm_.machines[1].disk->app_write("changed", "second");
  upload(farm_, 0, "theirs", "third");
  EXPECT_EQ(farm_.shown(1, "theirs"), "first");
  rule(farm_, 1, "");
  farm_.advance(5000);
  for (const std::size_t n : {0u, 1u, 2u}) {
    EXPECT_EQ(farm_.shown(n, "gone"), "first") << n;
    EXPECT_EQ(farm_.shown(n, "changed"), "second") << n;
    EXPECT_EQ(farm_.shown(n, "same"), "first") << n;
    EXPECT_EQ(farm_.shown(n, "theirs"), "third") << n;
    EXPECT_EQ(farm_.machines[n].index->counts(1).open_conflicts, 0u) << n;
  }
}

TEST_F(IgnoreTest, ADirectoryDeletedElsewhereStaysWhileSomethingIgnoredIsInIt) {
  for (const std::size_t n : {0u, 1u, 2u}) rule(farm_, n, "*.tmp\n");
  make(farm_, 0, "d");
  upload(farm_, 0, "d/a.jpg", "picture");
  upload(farm_, 1, "d/b.tmp", "scratch");
  farm_.machines[0].disk->app_remove("d/a.jpg");
  farm_.observe(0, "d/a.jpg");
  remove(farm_, 0, "d");
  for (int i = 0; i < 40; ++i) farm_.advance(500);
  EXPECT_EQ(farm_.shown(2, "d/a.jpg"), "(nothing)");
  EXPECT_FALSE(farm_.machines[2].disk->stat("d"));
  EXPECT_EQ(farm_.shown(1, "d/a.jpg"), "(nothing)");
  EXPECT_EQ(farm_.shown(1, "d/b.tmp"), "scratch");
  EXPECT_EQ(pending(farm_, 1), 0u);
  EXPECT_EQ(farm_.machines[1].replica->problems().size(), 0u);

  farm_.machines[1].disk->app_remove("d/b.tmp");
  farm_.observe(1, "d");
  farm_.run();
  farm_.advance(1000);
  EXPECT_FALSE(farm_.machines[1].disk->stat("d"));
}

// The index orders long paths by hash. A directory deleted before its entries would be recreated.
TEST_F(IgnoreTest, ARemovedTreeOfLongPathsIsRemovedEverywhere) {
  std::vector<std::string> tree{std::string(200, 'a')};
  tree.push_back(tree.back() + "/" + std::string(250, 'b'));
  for (int i = 0; i < 8; ++i) tree.push_back(tree.back() + "/directory-" + std::to_string(i));
  for (const std::string& path : tree) make(farm_, 0, path);
  farm_.run();
  farm_.advance(10'000);
  ASSERT_TRUE(farm_.machines[1].disk->stat(tree.back()));
  std::ranges::reverse(tree);
  for (const std::string& path : tree) farm_.machines[0].disk->app_remove(path);
  farm_.observe(0, tree.back());
  farm_.run();
  farm_.advance(10'000);
  for (const std::size_t n : {0u, 1u, 2u})
    EXPECT_FALSE(farm_.machines[n].disk->stat(tree.back())) << n;
}

TEST_F(IgnoreTest, RemovingADirectoryRemovesItsIgnoredEntriesOnlyLocally) {
  make(farm_, 0, "d");
  upload(farm_, 0, "d/a.tmp", "scratch");
  for (const std::size_t n : {0u, 1u, 2u}) rule(farm_, n, "*.tmp\n");
  farm_.machines[0].disk->app_remove("d/a.tmp");
  remove(farm_, 0, "d");
  for (int i = 0; i < 40; ++i) farm_.advance(500);
  EXPECT_EQ(farm_.shown(1, "d/a.tmp"), "scratch");
  EXPECT_EQ(farm_.machines[0].index->get(1, "d/a.tmp")->live->content.kind, Kind::file);
}

TEST_F(IgnoreTest, AWaitSkipsANodeThatIgnoresThePath) {
  rule(farm_, 1, "*.tmp\n");
  upload(farm_, 0, "a.tmp", "bytes");
  const auto id = farm_.machines[0].replica->start_wait(1, "a.tmp", {}, farm_.now());
  ASSERT_TRUE(id);
  farm_.feed(0, Tick{});
  farm_.run();
  const WaitView view = farm_.machines[0].replica->wait_state(*id);
  EXPECT_TRUE(view.over && view.done);
  EXPECT_THAT(view.absent, ElementsAre(Farm::node(1)));
  const auto ignored = farm_.machines[1].replica->start_wait(1, "a.tmp", {}, farm_.now());
  ASSERT_FALSE(ignored);
  EXPECT_THAT(ignored.error().message, HasSubstr("ignored by .synclineignore"));
}

TEST_F(IgnoreTest, FetchOnMissReportsAnIgnoredPathAsNotFoundAtOnce) {
  rule(farm_, 1, "*.tmp\n");
  upload(farm_, 0, "a.tmp", "bytes");
  const auto find = farm_.find(1, "a.tmp");
  EXPECT_EQ(farm_.state(1, find), FindView::State::nowhere);
  farm_.machines[1].disk->app_write("b.tmp", "bytes");
  const auto other = farm_.find(0, "b.tmp");
  farm_.run();
  EXPECT_EQ(farm_.state(0, other), FindView::State::nowhere);
}

TEST_F(IgnoreTest, AMalformedRuleIsAProblemAndTheRestHolds) {
  rule(farm_, 0, "[a\n*.tmp\n");
  ASSERT_EQ(farm_.machines[0].replica->problems().size(), 1u);
  EXPECT_EQ(farm_.machines[0].replica->problems()[0].path, ".synclineignore");
  EXPECT_THAT(farm_.machines[0].replica->problems()[0].text, HasSubstr("line 1"));
  upload(farm_, 1, "a.tmp", "bytes");
  EXPECT_EQ(farm_.shown(0, "a.tmp"), "(nothing)");
}

TEST_F(IgnoreTest, AFileIgnoredDuringItsDownloadIsNotCreated) {
  farm_.held = [](const Farm::Packet& packet) { return packet.is<Piece>(); };
  upload(farm_, 0, "a.tmp", std::string(300'000, 'x'));
  rule(farm_, 1, "*.tmp\n");
  farm_.held = nullptr;
  farm_.run();
  EXPECT_FALSE(farm_.machines[1].disk->stat("a.tmp"));
}

TEST_F(IgnoreTest, AFileIgnoredDuringItsLocalCopyIsNotCreated) {
  upload(farm_, 0, "original", std::string(300'000, 'x'));
  farm_.machines[1].slow = true;
  upload(farm_, 0, "a.tmp", std::string(300'000, 'x'));
  rule(farm_, 1, "*.tmp\n");
  farm_.machines[1].slow = false;
  farm_.run();
  EXPECT_FALSE(farm_.machines[1].disk->stat("a.tmp"));
}

TEST_F(IgnoreTest, AnIgnoredFileThatIsRemovedIsNoSourceOfItsBytes) {
  upload(farm_, 0, "a.tmp", "bytes");
  rule(farm_, 1, "*.tmp\n");
  remove(farm_, 1, "a.tmp");
  const Index& index = *farm_.machines[1].index;
  EXPECT_THAT(index.paths_with(1, index.get(1, "a.tmp")->live->content.hash, 1), IsEmpty());
}

TEST_F(IgnoreTest, ASyncedFileKeepsItsDirectoryAliveDespiteIgnoreRules) {
  rule(farm_, 1, "*.tmp\n");
  make(farm_, 0, "d");
  farm_.run();
  farm_.held = [](const Farm::Packet& packet) { return packet.from == 1; };
  upload(farm_, 1, "d/a.jpg", "picture");
  remove(farm_, 0, "d");
  EXPECT_EQ(farm_.machines[1].index->get(1, "d")->live->content.kind, Kind::directory);
}

TEST_F(IgnoreTest, ADirectoryWithIgnoredFilesIsNotPendingIfAFileReplacesItElsewhere) {
  rule(farm_, 1, "*.tmp\n");
  make(farm_, 0, "d");
  farm_.run();
  upload(farm_, 1, "d/b.tmp", "scratch");
  remove(farm_, 0, "d");
  for (int i = 0; i < 40; ++i) farm_.advance(500);
  upload(farm_, 0, "d", "a file");
  EXPECT_EQ(pending(farm_, 1), 0u);
}

class ReceiveOnly : public ::testing::Test {
 protected:
  ReceiveOnly() { start(farm_); }
  Farm farm_{2, true, {{1, FolderMode::receive_only}}};
};

TEST_F(ReceiveOnly, LocalChangesAreListedAndNeverPublished) {
  for (const char* path : {"changed", "removed", "kept"}) upload(farm_, 0, path, "first");
  upload(farm_, 1, "changed", "mine");
  upload(farm_, 1, "new", "mine");
  make(farm_, 1, "dir");
  remove(farm_, 1, "removed");
  EXPECT_EQ(farm_.shown(0, "changed"), "first");
  EXPECT_EQ(farm_.shown(0, "new"), "(nothing)");
  EXPECT_EQ(farm_.shown(0, "removed"), "first");
  EXPECT_THAT(listed(farm_, 1), ElementsAre("changed (changed here)", "dir (changed here)",
                                            "new (changed here)", "removed (changed here)"));
  EXPECT_EQ(farm_.machines[1].index->counts(1).unpublished, 4u);
  EXPECT_EQ(pending(farm_, 1), 0u);
  EXPECT_EQ(farm_.machines[0].index->vector().get(ActorId::from(Bytes(16, '\x02'))), 0u)
      << "it has written nothing at all";
}

TEST_F(ReceiveOnly, AttributesChangedHereHoldBackNoEditOrDeletion) {
  for (std::size_t n = 0; n < 2; ++n) {
    farm_.machines[n].disk->owned_by(33);
    farm_.machines[n].folder->configure({});
    farm_.feed(n, DiskOpened{1, farm_.machines[n].folder->traits()});
  }
  const auto chown = [&](const char* path) { farm_.machines[1].disk->app_chown(path, 1000); };
  for (const char* path : {"edited", "late", "left", "removed"}) upload(farm_, 0, path, "first");
  for (const char* path : {"edited", "left", "removed"}) {
    chown(path);
    farm_.observe(1, path);
  }
  EXPECT_EQ(listed(farm_, 1).size(), 3u);
  chown("late");  // seen only when the edit is known
  for (const char* path : {"edited", "late"}) upload(farm_, 0, path, "second");
  remove(farm_, 0, "removed");
  farm_.advance(2'000);
  EXPECT_EQ(farm_.shown(1, "edited"), "second");
  EXPECT_EQ(farm_.shown(1, "late"), "second");
  EXPECT_EQ(farm_.shown(1, "removed"), "(nothing)");
  EXPECT_THAT(listed(farm_, 1), ElementsAre("left (changed here)"));
}

TEST_F(ReceiveOnly, ALocalChangeIsNotOverwrittenByARemoteChange) {
  upload(farm_, 0, "a", "first");
  upload(farm_, 1, "a", "mine");
  upload(farm_, 0, "a", "second");
  EXPECT_EQ(farm_.shown(1, "a"), "mine");
  upload(farm_, 0, "a", "mine");  // by chance the same
  farm_.advance(5000);
  EXPECT_THAT(listed(farm_, 1), IsEmpty());
  upload(farm_, 0, "a", "third");
  EXPECT_EQ(farm_.shown(1, "a"), "third");
}

TEST_F(ReceiveOnly, AChangeUndoneByHandIsNoLongerListed) {
  upload(farm_, 0, "a", "first");
  upload(farm_, 1, "a", "mine");
  upload(farm_, 1, "b", "mine");
  remove(farm_, 1, "b");
  upload(farm_, 1, "a", "first");
  farm_.advance(5000);
  EXPECT_THAT(listed(farm_, 1), IsEmpty());
  EXPECT_FALSE(farm_.machines[1].index->get(1, "b"));
}

TEST_F(ReceiveOnly, RevertRestoresTheClustersVersions) {
  for (const char* path : {"changed", "removed"}) upload(farm_, 0, path, "first");
  upload(farm_, 1, "changed", "mine");
  remove(farm_, 1, "removed");
  make(farm_, 1, "dir");
  upload(farm_, 1, "dir/new", "mine");
  upload(farm_, 0, "changed", "second");
  const auto none = farm_.machines[1].replica->revert(1, "no/such", farm_.now());
  EXPECT_FALSE(none);
  const auto one = farm_.machines[1].replica->revert(1, "dir", farm_.now());
  ASSERT_TRUE(one);
  farm_.feed(1, Tick{});
  for (int i = 0; i < 10; ++i) farm_.advance(500);
  EXPECT_FALSE(farm_.machines[1].disk->stat("dir"));
  EXPECT_THAT(listed(farm_, 1), ElementsAre("changed (changed here)", "removed (changed here)"));
  ASSERT_TRUE(farm_.machines[1].replica->revert(1, "", farm_.now()));
  farm_.feed(1, Tick{});
  for (int i = 0; i < 10; ++i) farm_.advance(500);
  EXPECT_EQ(farm_.shown(1, "changed"), "second");
  EXPECT_EQ(farm_.shown(1, "removed"), "first");
  EXPECT_THAT(listed(farm_, 1), IsEmpty());
  EXPECT_EQ(farm_.machines[1].index->counts(1), farm_.machines[0].index->counts(1));
  EXPECT_EQ(farm_.machines[1].replica->problems().size(), 0u);
}

TEST_F(ReceiveOnly, ADirectoryRemovedHereReturnsWithItsModeForAnUpload) {
  farm_.machines[0].disk->app_make_directory("d", 0750);
  farm_.observe(0, "d");
  farm_.run();
  remove(farm_, 1, "d");
  farm_.machines[1].blind = true;
  upload(farm_, 0, "d/a", "bytes");
  EXPECT_THAT(listed(farm_, 1), IsEmpty());
}

class SendOnly : public ::testing::Test {
 protected:
  SendOnly() { start(farm_); }
  Farm farm_{2, true, {{1, FolderMode::send_only}}};
};

TEST_F(SendOnly, RemoteChangesAreListedButNotApplied) {
  upload(farm_, 1, "a", "mine");
  upload(farm_, 1, "b", "mine");
  EXPECT_EQ(farm_.shown(0, "a"), "mine");
  upload(farm_, 0, "a", "theirs");
  upload(farm_, 0, "new", "theirs");
  remove(farm_, 0, "b");
  EXPECT_EQ(farm_.shown(1, "a"), "mine");
  EXPECT_EQ(farm_.shown(1, "b"), "mine");
  EXPECT_EQ(farm_.shown(1, "new"), "(nothing)");
  EXPECT_THAT(listed(farm_, 1), ElementsAre("a", "b", "new"));
  EXPECT_EQ(pending(farm_, 1), 0u);
  // It has not seen theirs: that is a conflict, and its own write is the later one.
  upload(farm_, 1, "a", "mine again");
  EXPECT_EQ(farm_.shown(0, "a"), "mine again");
  EXPECT_THAT(listed(farm_, 1), ElementsAre("b", "new"));
  EXPECT_EQ(farm_.machines[0].index->counts(1).open_conflicts, 1u);
}

TEST_F(SendOnly, AWaitSkipsTheSendOnlyNode) {
  upload(farm_, 0, "a", "theirs");
  const auto id = farm_.machines[0].replica->start_wait(1, "a", {}, farm_.now());
  ASSERT_TRUE(id);
  farm_.feed(0, Tick{});
  farm_.run();
  EXPECT_TRUE(farm_.machines[0].replica->wait_state(*id).done);
}

TEST_F(SendOnly, AScanDoesNotRepublishFilesThatPeersHaveReplaced) {
  upload(farm_, 1, "a", "mine");
  upload(farm_, 0, "a", "theirs");
  upload(farm_, 0, "b", "theirs");
  const VersionVector before = farm_.machines[1].index->vector();
  scan(farm_, 1);
  EXPECT_EQ(farm_.machines[1].index->vector(), before);
  EXPECT_THAT(listed(farm_, 1), ElementsAre("a", "b"));
}

TEST_F(SendOnly, ADirectoryThatBothHaveMadeIsNotListed) {
  make(farm_, 1, "d");
  farm_.now_ms += 100;
  make(farm_, 0, "d");
  farm_.run();
  EXPECT_THAT(listed(farm_, 1), IsEmpty());
}

}  // namespace
}  // namespace syncline::holds_cases
