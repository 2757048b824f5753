// One job at a time for each path, uploads before bulk work, and what a flush waits for.
#include "tests/unit/node/replica/farm.h"
#include "tests/unit/node/replica/path_table_fixture.h"

namespace syncline::testing::path_table_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class PathTableTest : public PathTableFixture {
 protected:
  // Returns the paths whose jobs have been told to try again since the last call.
  Paths turns() {
    Paths paths;
    while (env_.has_internal_events()) paths.push_back(env_.take_internal_event().path);
    return paths;
  }
  // As tar does it: 50 directories of 100 files.
  void unpack_into(const std::string& top) {
    hear({directory(EventKind::created, top)});
    for (int n = 0; n < 5000; ++n) {
      const std::string below = top + '/' + std::to_string(n / 100);
      if (n % 100 == 0) hear({directory(EventKind::created, below)});
      hear({closed(below + '/' + std::to_string(n))});
    }
  }
  std::ptrdiff_t reads_before(const std::string& path) {
    const Paths order = read_all();
    return std::ranges::find(order, path) - order.begin();
  }
};

TEST_F(PathTableTest, AReadAndAnApplyOfOnePathTakeTurns) {
  hear({closed("p")});
  ASSERT_THAT(begin_reads(), ElementsAre("p"));
  hear({closed("p")});
  EXPECT_THAT(begin_reads(), IsEmpty());
  EXPECT_FALSE(table_.begin_apply("p", "", false));
  end_read("p");
  EXPECT_THAT(turns(), ElementsAre("p"));
  EXPECT_TRUE(table_.begin_apply("p", "", false));
  EXPECT_THAT(begin_reads(), IsEmpty());
  table_.end_apply("p");
  EXPECT_THAT(read_all(), ElementsAre("p"));
}

TEST_F(PathTableTest, ARenameTakesBothPathsInOneStepOrNeither) {
  hear({closed("old")});
  begin_reads();
  EXPECT_FALSE(table_.begin_apply("new", "old", false));
  hear({closed("new")});
  EXPECT_THAT(read_all(), ElementsAre("new"));
  end_read("old");
  ASSERT_TRUE(table_.begin_apply("new", "old", false));
  hear({closed("old/a"), closed("new/b"), closed("older")});
  EXPECT_THAT(read_all(), ElementsAre("older"));
}

TEST_F(PathTableTest, ABusyDirectoryDoesNotStarveItsRemoval) {
  know("d", Kind::directory);
  hear({closed("d/1")});
  begin_reads();
  EXPECT_FALSE(table_.begin_apply("d", "", false));
  hear({closed("d/2")});
  EXPECT_THAT(begin_reads(), IsEmpty());
  end_read("d/1");
  EXPECT_THAT(turns(), ElementsAre("d"));
  EXPECT_TRUE(table_.begin_apply("d", "", false));
}

TEST_F(PathTableTest, AnApplyThatKeepsADirectoryBlocksNoPathBelowIt) {
  know("d", Kind::directory);
  hear({closed("d/1")});
  begin_reads();
  EXPECT_TRUE(table_.begin_apply("d", "", true));
  hear({closed("d/2")});
  EXPECT_THAT(begin_reads(), ElementsAre("d/2"));
}

TEST_F(PathTableTest, ANewDirectoryIsReadBeforeItsFilesAtAnyPriority) {
  for (const char* path : {"d", "d/e"}) table_.mark({{.path = path}, core::ReadCause::scan});
  hear({closed("d/e/upload")});
  EXPECT_THAT(begin_reads(), ElementsAre("d"));
  end_read("d");
  EXPECT_THAT(read_all(), ElementsAre("d/e", "d/e/upload"));
}

TEST_F(PathTableTest, AnUploadOvertakesAnUnpackedArchiveInItsTopLevelDirectory) {
  unpack_into("uploads/import");
  hear({closed("uploads/2026/a.jpg")});
  EXPECT_LE(reads_before("uploads/2026/a.jpg"), 32);
}

TEST_F(PathTableTest, ALargeUploadOvertakesSmallFilesEvenInTheirOwnDirectory) {
  for (int n = 0; n < 5000; ++n) hear({closed("uploads/" + std::to_string(n))});
  hear({file(EventKind::created, "uploads/video", 0), closed("uploads/video", 40 << 20)});
  EXPECT_LE(reads_before("uploads/video"), 32);
}

TEST_F(PathTableTest, AnUploadOvertakesAScanAChownAndTheirRetries) {
  for (int n = 0; n < 1000; ++n) {
    const std::string name = std::to_string(n);
    hear({chmod("chown" + name)});
    table_.mark({{.path = "scan" + name}, core::ReadCause::scan});
    table_.mark({{.path = "retry" + name, .force = true, .file_bytes = 1 << 20}});
    table_.mark("join" + name, core::ReadCause::backlog);
  }
  pass(1000);
  hear({closed("d/upload"), closed("chown500")});
  table_.mark("scan900", core::ReadCause::visitor);
  EXPECT_THAT(begin_reads(2), ElementsAre("scan900", "d/upload"));
}

TEST_F(PathTableTest, TheOldNameOfARenameDoesNotOvertakeTheNewNameInABurst) {
  know("old");
  for (int n = 0; n < 100; ++n) hear({closed("d/" + std::to_string(n))});
  hear({moved("old", "d/new")});
  const Paths order = read_all();
  EXPECT_THAT(Paths(order.end() - 2, order.end()), ElementsAre("d/new", "old"));
}

// After a chmod and a rename of many files, each old name keeps its earlier place in the queue.
TEST_F(PathTableTest, ManyOldNamesAheadOfTheirNewOnesDoNotBlockTheQueue) {
  const auto name = [](const char* directory, int n) { return directory + std::to_string(n); };
  for (int n = 0; n < 600; ++n) {
    know(name("old/", n));
    hear({chmod(name("old/", n))});
  }
  pass(100);
  for (int n = 0; n < 600; ++n) hear({moved(name("old/", n), name("new/", n))});
  const Paths order = read_all();
  ASSERT_EQ(order.size(), 1200u);
  const auto place_of = [&](const std::string& path) {
    return std::ranges::find(order, path) - order.begin();
  };
  for (int n = 0; n < 600; ++n) ASSERT_LT(place_of(name("new/", n)), place_of(name("old/", n)));
}

TEST_F(PathTableTest, AnUploadOvertakesFilesMovedFromManyDirectoriesIntoOne) {
  for (int n = 0; n < 600; ++n) {
    const std::string number = std::to_string(n);
    know(number + "/a.jpg");
    hear({moved(number + "/a.jpg", "all/" + number)});
  }
  hear({closed("upload")});
  EXPECT_LE(reads_before("upload"), 2 * 32);
}

TEST_F(PathTableTest, AReadOrAnApplyThatDoesNotEndIsStalled) {
  hear({closed("read")});
  begin_reads();
  ASSERT_TRUE(table_.begin_apply("written", "", false));
  EXPECT_TRUE(table_.stalls(env_.now.mono_ms - 1).empty());
  EXPECT_EQ(table_.stalls(env_.now.mono_ms).size(), 2u);
  end_read("read");
  table_.end_apply("written");
  EXPECT_TRUE(table_.stalls(env_.now.mono_ms).empty());
}

TEST_F(PathTableTest, ALargeFileGetsMoreTimeBeforeItIsStalled) {
  hear({closed("video", 6'000'000'000)});
  begin_reads();
  table_.mark("video", core::ReadCause::scan);
  pass(599'000);
  EXPECT_TRUE(table_.stalls(env_.now.mono_ms).empty());
  pass(1'000);
  EXPECT_EQ(table_.stalls(env_.now.mono_ms).size(), 1u);
}

TEST_F(PathTableTest, TheReadsOfAScanAreStalledOnlyIfNoneEnds) {
  for (const char* path : {"a", "b"}) table_.mark(path, core::ReadCause::scan);
  const std::uint64_t marked_ms = env_.now.mono_ms;
  pass(60'000);
  EXPECT_EQ(table_.stalls(marked_ms).size(), 1u);
  begin_reads(1);
  EXPECT_TRUE(table_.stalls(marked_ms).empty());
  end_read("a");
  EXPECT_TRUE(table_.stalls(marked_ms).empty());
}

TEST_F(PathTableTest, OnlyTheCommandWaitWaitsForAPostponedRead) {
  hear({file(EventKind::vanished, "d/.htaccess")});
  const ChangeTicket upto = env_.last_change;
  ASSERT_THAT(begin_reads(), ElementsAre("d/.htaccess"));
  table_.postpone_read("d/.htaccess", env_.now.mono_ms + 500);
  EXPECT_EQ(flush(ClientRole::uploader), Obstacle::Kind::none);
  EXPECT_TRUE(table_.has_postponed_read(upto, ""));
  EXPECT_FALSE(table_.has_postponed_read(upto, "other"));
  pass(500);
  read_all();
  EXPECT_FALSE(table_.has_postponed_read(upto, ""));
}

TEST_F(PathTableTest, AFlushWaitsUntilTheChangesBeforeItAreVersions) {
  hear({closed(".session.tmp"), closed("video", 40 << 20), chmod("photo"),
        file(EventKind::created, "open", 0)});
  const ChangeTicket upto = env_.last_change;
  EXPECT_EQ(flush(ClientRole::reader), Obstacle::Kind::awaited);
  EXPECT_THAT(begin_reads(), ElementsAre(".session.tmp", "video"));
  hear({closed(".session.tmp")});
  end_read(".session.tmp");
  table_.begin_publishing("video");
  EXPECT_EQ(table_.why_unread("video"), PathReason::making_delta);
  EXPECT_EQ(table_.flush(ClientRole::reader, upto, ""), Obstacle::Kind::none);
  EXPECT_EQ(table_.flush(ClientRole::uploader, upto, "photo"), Obstacle::Kind::none);
  end_read("video", ReadEnd::outdated);
  EXPECT_EQ(table_.flush(ClientRole::uploader, upto, ""), Obstacle::Kind::awaited);
  read_all();
  EXPECT_EQ(table_.flush(ClientRole::uploader, upto, ""), Obstacle::Kind::none);
}

TEST_F(PathTableTest, AFlushOfEverythingTriesAnOpenFileOnceAndWaitsForScans) {
  hear({chmod("photo"), file(EventKind::created, "open", 0)});
  const ChangeTicket upto = env_.last_change;
  pass(50);
  begin_reads();
  end_read("open", ReadEnd::busy);
  EXPECT_FALSE(table_.has_read_everything(upto, ""));
  EXPECT_TRUE(table_.has_read_everything(upto, "another directory"));
  end_read("photo");
  EXPECT_TRUE(table_.has_read_everything(upto, ""));
  table_.on({1, true, 0});
  EXPECT_TRUE(table_.is_scanning());
  table_.order_scan("d", "");
  EXPECT_FALSE(table_.has_read_everything(upto, ""));
  EXPECT_FALSE(table_.has_read_everything(upto, "d/e"));
  EXPECT_TRUE(table_.has_read_everything(upto, "another directory"));
}

class ClaimTest : public ::testing::Test {
 protected:
  ClaimTest() {
    for (std::size_t n : {0u, 1u}) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
  }
  ReplicaFarm::Machine& machine(std::size_t n) { return farm_.machines[n]; }
  void settle() {
    for (int i = 0; i < 30; ++i) farm_.advance(200);
  }
  ReplicaFarm farm_{2, true};
};

TEST_F(ClaimTest, AWriteDuringAFetchIsPublishedAtOnceAndNotOverwritten) {
  machine(1).slow = true;  // the copy is being staged
  const std::string large(2 * limits::inline_content_bytes, 'x');
  farm_.upload(1, "same bytes", large);
  farm_.upload(0, "p", large);
  farm_.run();
  farm_.advance(100);
  farm_.upload(1, "p", "later");
  EXPECT_EQ(machine(1).index->get(1, "p")->live->content.size, 5u);
  machine(1).slow = false;
  while (!machine(1).done.empty()) {
    const FileDone done = machine(1).done.front();
    machine(1).done.pop_front();
    farm_.feed(1, done);
    farm_.feed(1, Durable{machine(1).kv->applied()});
    ASSERT_TRUE(farm_.shown(1, "p") == "later");
  }
  settle();
  for (std::size_t n : {0u, 1u}) EXPECT_TRUE(farm_.shown(n, "p") == "later");
}

// The application removes the directory, and an apply below it makes it again.
TEST_F(ClaimTest, ADirectoryThatIsFoundGoneIsReadAgainAfterTheJobsBelowIt) {
  machine(0).disk->app_make_directory("d");
  farm_.observe(0, "d");
  settle();
  machine(1).disk->app_remove("d");
  const Observed gone = farm_.begin_read(1, "d");
  farm_.upload(0, "d/upload", "bytes");
  farm_.run();
  farm_.feed(1, gone);
  settle();
  for (std::size_t n : {0u, 1u}) EXPECT_EQ(farm_.shown(n, "d/upload"), "bytes");
}

TEST_F(ClaimTest, AReadOfAttributesDoesNotKeepTheOldHashOfAFileThatWasWrittenMeanwhile) {
  farm_.upload(0, "f", "bytes");
  settle();
  const PathEntry before = *machine(0).index->get(1, "f");
  machine(0).disk->app_chmod("f", 0600);
  farm_.feed(
      0, PathsChanged{1, {{WatchEvent::Kind::attributes, "f", {}, false, false, {}, false, true}}});
  farm_.now_ms += 20;
  farm_.feed(0, Tick{});
  ASSERT_TRUE(farm_.take_read(0, "f"));
  const Observation seen = machine(0).folder->observe("f", before.disk->state, Reading::attributes);
  ASSERT_TRUE(farm_.holds_back(0, "f"));
  farm_.feed(0, Observed{1, seen});
  EXPECT_EQ(machine(0).index->get(1, "f")->disk->state, before.disk->state);
  EXPECT_TRUE(farm_.take_read(0, "f").value().request.force);
}

TEST_F(ClaimTest, ThousandsOfReadsDoNotFillTheWorkersQueueOrDelayAnUpload) {
  std::vector<ReadRequest> found;
  for (int n = 0; n < 2000; ++n) found.push_back({.path = std::to_string(n)});
  farm_.feed(0, ScanFound{1, found});
  EXPECT_LE(machine(0).reads.size(), 64u);
  EXPECT_FALSE(farm_.holds_back(0, "upload"));
  EXPECT_EQ(machine(0).reads.back().priority, Priority::ordinary);
  farm_.run();
  EXPECT_EQ(machine(0).replica->path_table(1)->scan_backlog(), 0u);
}

TEST_F(ClaimTest, VideosLeaveAWorkerForAPhoto) {
  std::vector<WatchEvent> events;
  for (const char* path : {"video1", "video2", "video3", "photo"}) {
    events.push_back({WatchEvent::Kind::closed_write, path, {}, false, false, {}});
    events.back().file_bytes = events.size() < 4 ? 1 << 30 : 3 << 20;
  }
  farm_.feed(0, PathsChanged{1, events});
  EXPECT_TRUE(farm_.take_read(0, "photo"));
  EXPECT_EQ(machine(0).reads.size(), 2u);
}

TEST_F(ClaimTest, ALaggingPeerSlowsAScanButNeitherStopsItNorDelaysAnUpload) {
  farm_.held = [](const ReplicaFarm::Packet& packet) { return packet.to == 1; };
  for (int n = 0; n < 1100; ++n) farm_.upload(0, std::to_string(n), "");
  for (const char* path : {"first", "second"}) farm_.feed(0, ScanFound{1, {{.path = path}}});
  EXPECT_FALSE(farm_.holds_back(0, "upload"));
  EXPECT_FALSE(farm_.take_read(0, "second"));
  farm_.now_ms = machine(0).replica->next_tick_ms() + 25;
  farm_.feed(0, Tick{});
  EXPECT_TRUE(farm_.take_read(0, "second"));
}

}  // namespace
}  // namespace syncline::testing::path_table_cases
