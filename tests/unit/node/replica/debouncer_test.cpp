// Which read follows from which events of the watcher, and when.
#include <random>

#include "protocol/subtree.h"
#include "tests/unit/node/replica/path_table_fixture.h"

namespace syncline::testing::debouncer_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::IsEmpty;

class DebouncerTest : public PathTableFixture {};

TEST_F(DebouncerTest, EachKindOfEventIsReadAfterItsOwnDelay) {
  const std::pair<WatchEvent, std::uint64_t> delays_ms[] = {
      {closed("f"), 0},
      {file(EventKind::arrived, "f"), 0},
      {file(EventKind::vanished, "f"), 0},
      {file(EventKind::created, "f"), 50},
      {file(EventKind::attributes, "f"), 20},
      {directory(EventKind::created, "f"), 0},
      {directory(EventKind::vanished, "f"), 0},
      {directory(EventKind::arrived, "f"), 0},
      {directory(EventKind::attributes, "f"), 500},
  };
  for (const auto& [event, delay_ms] : delays_ms) {
    SCOPED_TRACE(static_cast<int>(event.kind));
    hear({event});
    if (delay_ms > 0) {
      EXPECT_THAT(read_all(), IsEmpty());
      ASSERT_EQ(ms_until_due(), delay_ms);
      pass(delay_ms);
    }
    EXPECT_THAT(read_requests(),
                ElementsAre(Field(&ReadRequest::force, event.kind == EventKind::closed_write)));
    EXPECT_FALSE(table_.has_waiting_reads()) << "its directory is not read";
  }
}

TEST_F(DebouncerTest, AScanTakesOverFromTooManyDeletionsInOneDirectory) {
  const std::size_t limit = QueueLimits{}.waiting_deletions;
  std::vector<WatchEvent> events;
  for (std::size_t n = 0; n < limit + 100; ++n)
    events.push_back(file(EventKind::vanished, "d/" + std::to_string(n)));
  events.push_back(file(EventKind::vanished, "other/f"));
  for (const WatchEvent& event : events) know(event.path);
  const auto first_excess = events.begin() + static_cast<std::ptrdiff_t>(limit);
  hear({events.begin(), first_excess});
  EXPECT_THAT(scans(), IsEmpty());
  hear({first_excess, events.end()});
  EXPECT_THAT(scans(), ElementsAre("d"));
  EXPECT_EQ(table_.reads_below("d").size(), limit);
  EXPECT_TRUE(table_.waiting("other/f"));
}

TEST_F(DebouncerTest, AnUploadIsOneReadAtItsClose) {
  hear({file(EventKind::vanished, "f"), file(EventKind::created, "f"),
        file(EventKind::modified, "f"), chmod("f"), closed("f")});
  EXPECT_THAT(read_requests(), ElementsAre(Field(&ReadRequest::closed, true)));
  EXPECT_FALSE(table_.has_waiting_reads());
}

TEST_F(DebouncerTest, AChmodPlusAnyOtherEventCausesAFullRead) {
  const auto only_attributes = [this](const WatchEvent& first, const WatchEvent& second) {
    hear({first, second});
    pass(1000);
    const auto requests = read_requests();
    return std::ranges::find(requests, "a", &ReadRequest::path)->only_attributes;
  };
  EXPECT_TRUE(only_attributes(chmod("a"), chmod("a")));
  for (const WatchEvent& other :
       {file(EventKind::modified, "a"), closed("a"), file(EventKind::created, "a"),
        file(EventKind::attributes, "a"), moved("b", "a")}) {
    EXPECT_FALSE(only_attributes(chmod("a"), other));
    EXPECT_FALSE(only_attributes(other, chmod("a")));
  }
}

TEST_F(DebouncerTest, AScanThatMeetsAChmodAddsNoHashing) {
  hear({chmod("a")});
  table_.mark({{.path = "a", .file = true}, core::ReadCause::scan});
  EXPECT_THAT(read_requests(), ElementsAre(Field(&ReadRequest::only_attributes, true)));
  EXPECT_EQ(table_.scan_backlog(), 0u);
}

TEST_F(DebouncerTest, WithoutLeasesACreatedFileWaitsLonger) {
  Observation half_written;
  half_written.state = Observation::State::busy;
  half_written.unguarded = true;
  debouncer_.on_read({}, half_written, false);
  hear({file(EventKind::created, "f")});
  EXPECT_EQ(ms_until_due(), 2000u);
}

TEST_F(DebouncerTest, ADirectoryIsReadOnceItIsQuietOrAfterFiveSeconds) {
  std::vector<int> read_at;
  for (int ms = 0; ms < 11'000; ms += 100, pass(100)) {
    hear({directory(EventKind::attributes, "d")});
    if (!read_all().empty()) read_at.push_back(ms);
  }
  EXPECT_THAT(read_at, ElementsAre(5000, 10'100));
  EXPECT_EQ(ms_until_due(), 400u);
}

TEST_F(DebouncerTest, TheRootIsADirectoryLikeAnyOther) {
  hear({directory(EventKind::attributes, "")});
  pass(500);
  EXPECT_THAT(read_all(), ElementsAre(kRootPath));
}

TEST_F(DebouncerTest, ATemporaryFileIsReadOnlyAfterARenameOrADelay) {
  for (const char* path : {".a.jpg.x7Uq2c", "d/.b.txt.swp", ".htaccess"})
    hear({file(EventKind::created, path), closed(path), chmod(path)});
  pass(200);
  EXPECT_THAT(read_all(), ElementsAre(".htaccess"));
  hear({moved(".a.jpg.x7Uq2c", "a.jpg")});
  EXPECT_THAT(read_all(), ::testing::UnorderedElementsAre("a.jpg", ".a.jpg.x7Uq2c"));
  pass(300);
  EXPECT_THAT(read_requests(), ElementsAre(Field(&ReadRequest::closed, true)));
}

TEST_F(DebouncerTest, AFileThatKeepsGrowingIsReadAFewTimesAndAtItsEnd) {
  for (const std::uint64_t gap_ms : {1u, 30u, 500u, 4000u}) {
    const std::string path = "film" + std::to_string(gap_ms);
    std::uint64_t read_mib = 0, seen_mib = 0;
    for (std::uint64_t size_mib = 1; size_mib <= 100; ++size_mib) {
      hear({file(EventKind::modified, path), closed(path, size_mib << 20)});
      const std::uint64_t delay_ms = table_.waiting(path)->due_ms - env_.now.mono_ms;
      const std::uint64_t pause_ms = size_mib < 100 ? gap_ms : 5000;
      pass(std::min(delay_ms, pause_ms));
      if (!begin_reads().empty()) end_read(path, ReadEnd::done, (seen_mib = size_mib) << 20);
      read_mib += seen_mib == size_mib ? size_mib : 0;
      pass(pause_ms - std::min(delay_ms, pause_ms));
    }
    EXPECT_EQ(seen_mib, 100u);
    EXPECT_LT(read_mib, 550u) << gap_ms;
  }
}

class AppendingTest : public DebouncerTest {
 protected:
  // Appends to the file and closes it, and lets `pause_ms` pass. Returns true if the file was read
  // within half a second.
  bool append(const std::string& path, std::uint64_t bytes, std::uint64_t pause_ms) {
    const std::uint64_t size = sizes_[path] += bytes;
    hear({file(EventKind::modified, path), closed(path, size)});
    const std::uint64_t due_ms = table_.waiting(path)->due_ms, now_ms = env_.now.mono_ms;
    const std::uint64_t delay_ms = std::min(due_ms - std::min(due_ms, now_ms), pause_ms);
    pass(delay_ms);
    const std::vector<std::string> reads = begin_reads();
    for (const std::string& read : reads) end_read(read, ReadEnd::done, sizes_[read]);
    pass(pause_ms - delay_ms);
    return std::ranges::count(reads, path) > 0 && delay_ms <= 500;
  }
  std::map<std::string, std::uint64_t> sizes_;
};

TEST_F(AppendingTest, AFileBelowFourMiBNeverBacksOff) {
  append("comments.json", 4'000'000, 500);
  for (int n = 0; n < 120; ++n) ASSERT_TRUE(append("comments.json", 5, 500)) << n;
}

TEST_F(AppendingTest, ALargeLogBacksOffEvenIfItsLinesVaryInLength) {
  append("log", 5 << 20, 1000);
  int reads = 0;
  for (int n = 0; n < 120; ++n) reads += append("log", n % 3 == 2 ? 40 : 100, 1000);
  EXPECT_LT(reads, 12);
}

TEST_F(AppendingTest, ALastChunkOfAnotherSizeIsReadPromptly) {
  constexpr std::uint64_t kChunk = 5 << 20;
  for (const std::uint64_t last : {std::uint64_t{1}, kChunk - 1, kChunk + kChunk / 2}) {
    const std::string path = "film" + std::to_string(last);
    int reads = 0;
    for (int n = 0; n < 60; ++n) reads += append(path, kChunk, 2000);
    EXPECT_LT(reads, 15);
    EXPECT_TRUE(append(path, last, 2000)) << last;
  }
}

TEST_F(AppendingTest, EveryChunkOfAShortUploadIsReadPromptlyBecauseItMayBeTheLast) {
  for (int n = 1; n <= 16; ++n) EXPECT_TRUE(append("film", 1 << 20, 2000)) << n;
}

TEST_F(DebouncerTest, AnUploadersFlushDoesNotWaitForTheBackoff) {
  for (int reads = 0; reads < 4; ++reads) {
    pass(1000);
    hear({closed("film", 1 << 30)});
    ASSERT_THAT(begin_reads(), ElementsAre("film"));
    end_read("film", ReadEnd::done, 1 << 30);
  }
  hear({closed("film", 1 << 30)});
  table_.mark("film");
  EXPECT_EQ(flush(ClientRole::reader), Obstacle::Kind::none);
  ASSERT_THAT(read_all(), IsEmpty());
  EXPECT_EQ(debouncer_.growing_file(), "film");
  EXPECT_EQ(flush(ClientRole::uploader), Obstacle::Kind::awaited);
  EXPECT_THAT(read_all(), ElementsAre("film"));
}

TEST_F(DebouncerTest, ABusyFileIsRetriedWithBackoffAndAtItsClose) {
  hear({closed("log")});
  const std::uint64_t opened_ms = env_.now.mono_ms;
  std::vector<std::uint64_t> pauses;
  for (int i = 0; i < 7; ++i) {
    ASSERT_THAT(begin_reads(), ElementsAre("log"));
    EXPECT_TRUE(end_read("log", ReadEnd::busy).closed) << "its close must not be forgotten";
    hear({file(EventKind::modified, "log")});
    pauses.push_back(ms_until_due());
    pass(pauses.back());
  }
  EXPECT_THAT(pauses, ElementsAre(200, 400, 800, 1600, 3200, 5000, 5000));
  EXPECT_THAT(table_.long_waits(opened_ms - 1), IsEmpty());
  EXPECT_THAT(table_.long_waits(opened_ms), ElementsAre(Field(&LongWait::is_open, true)));
  ASSERT_THAT(begin_reads(), ElementsAre("log"));
  hear({closed("log")});
  end_read("log", ReadEnd::busy);
  EXPECT_THAT(table_.long_waits(opened_ms), IsEmpty());
  EXPECT_THAT(read_all(), ElementsAre("log"));
}

TEST_F(DebouncerTest, ARenameReadsTheNewPathFirst) {
  know("d/old");
  hear({chmod("d/old"), moved("d/old", "e/new")});
  const auto requests = read_requests();
  ASSERT_THAT(requests,
              ElementsAre(Field(&ReadRequest::path, "e/new"), Field(&ReadRequest::path, "d/old")));
  EXPECT_EQ(requests[0].moved_from, "d/old");
}

TEST_F(DebouncerTest, AChainOfRenamesLeadsBackToTheNameThatOthersKnow) {
  know("a");
  hear({moved("a", "b"), moved("b", "c")});
  const auto requests = read_requests();
  const auto last = std::ranges::find(requests, "c", &ReadRequest::path);
  EXPECT_EQ(last->moved_from, "a");
  EXPECT_GT(std::ranges::find(requests, "a", &ReadRequest::path), last);
}

TEST_F(DebouncerTest, FilesThatSwapTheirNamesAreAllRead) {
  know("a");
  know("b");
  hear({moved("a", "t"), moved("b", "a"), moved("t", "b")});
  EXPECT_THAT(read_all(), ::testing::UnorderedElementsAre("a", "b", "t"));
}

TEST_F(DebouncerTest, ARenamedDirectoryIsScannedUnderItsNewNameFirst) {
  hear({directory(EventKind::attributes, "a"), moved("a", "b", true), moved("b", "c", true)});
  EXPECT_THAT(scans(), ElementsAre("c<a", "a", "b"));
  EXPECT_FALSE(table_.has_waiting_reads()) << "a read of the old name would delete it too early";
}

TEST_F(DebouncerTest, MissingPathsInARenamedDirectoryAreLeftToTheNextScan) {
  for (const char* path : {"d/f", "gone"})
    table_.mark({{.path = path, .missing = true}, core::ReadCause::scan});
  hear({moved("d", "new", true)});
  EXPECT_THAT(read_all(), ElementsAre("gone"));
  EXPECT_EQ(table_.scan_backlog(), 0u);
}

TEST_F(DebouncerTest, AWriteFollowsTheRenameOfItsDirectory) {
  hear({closed("d/running")});
  begin_reads();
  hear({closed("d/waiting"), moved("d", "e", true)});
  for (const char* path : {"e/running", "e/waiting"})
    EXPECT_TRUE(table_.waiting(path)->request.force);
}

// The read has found the file under its directory's old name. Only the scan can correct that.
TEST_F(DebouncerTest, AScanWaitsForEarlierJobsInItsSubtreeButNotForLaterOnes) {
  hear({closed("old/earlier"), closed("elsewhere")});
  begin_reads();
  hear({directory(EventKind::rescan, "old"), closed("old/later")});
  begin_reads();
  EXPECT_THAT(scans(), IsEmpty());
  end_read("old/earlier");
  EXPECT_THAT(scans(), ElementsAre("old"));
}

TEST_F(DebouncerTest, KnownPathsAreReadAgainOnceTheirDirectoryIsWatched) {
  know("d", Kind::directory);
  know("d/known");
  hear({closed("d/running")});
  begin_reads();
  hear({directory(EventKind::arrived, "d")});
  end_read("d/running");
  pass(20);
  EXPECT_THAT(read_all(), ::testing::UnorderedElementsAre("d", "d/known", "d/running"));
}

class SmallTableTest : public PathTableFixture {
 protected:
  SmallTableTest() : PathTableFixture(12) {}
};

TEST_F(SmallTableTest, TooManyPathsBecomeOneScanThatFlushesWaitFor) {
  for (int i = 0; i < 13; ++i) hear({closed(std::to_string(i))});
  EXPECT_FALSE(table_.has_waiting_reads());
  EXPECT_THAT(scans(), ElementsAre(""));
  hear({closed("upload")});
  EXPECT_THAT(read_all(), ElementsAre("upload"));
  EXPECT_EQ(flush(ClientRole::uploader), Obstacle::Kind::awaited);
  table_.on({1, false, env_.last_change});
  EXPECT_EQ(flush(ClientRole::uploader), Obstacle::Kind::none);
}

// The running read may enter the file in the index after the scan has looked for missing files.
TEST_F(SmallTableTest, AFileThatVanishesDuringItsReadIsReadAgainDespiteAnOverflow) {
  hear({closed("gone")});
  ASSERT_THAT(begin_reads(), ElementsAre("gone"));
  hear({file(EventKind::vanished, "gone")});
  for (int i = 0; i < 12; ++i) hear({closed(std::to_string(i))});
  ASSERT_THAT(scans(), ElementsAre(""));
  end_read("gone");
  pass(10'000);
  EXPECT_THAT(read_all(), ::testing::Contains("gone"));
}

class LargeTableTest : public PathTableFixture {
 protected:
  static constexpr std::size_t kPaths = QueueLimits{}.collapsed_at_once + 100;
  LargeTableTest() : PathTableFixture(kPaths) {}
};

TEST_F(LargeTableTest, ManyPathsAreDroppedInSlicesBetweenWhichNothingIsReadOrConfirmed) {
  for (std::size_t n = 0; n <= kPaths; ++n) hear({closed("d/" + std::to_string(n))});
  EXPECT_TRUE(table_.has_waiting_reads());
  EXPECT_EQ(table_.next_tick_ms(), 0u);
  EXPECT_THAT(scans(), IsEmpty());
  hear({closed("a"), closed("z")});
  EXPECT_THAT(read_all(), IsEmpty());
  EXPECT_EQ(flush(ClientRole::uploader, "d/0"), Obstacle::Kind::awaited);
  EXPECT_FALSE(table_.has_read_everything(env_.last_change, "d/0"));
  table_.tick();
  EXPECT_THAT(scans(), ElementsAre(""));
  EXPECT_THAT(read_all(), ElementsAre("a"));
  table_.on({1, false, env_.last_change});
  EXPECT_EQ(flush(ClientRole::uploader), Obstacle::Kind::none);
}

TEST_F(SmallTableTest, EveryEventIsFollowedByAReadOrAScanAndNothingIsLeft) {
  std::mt19937 random(1);
  const auto name = [&] {
    std::string out(1, static_cast<char>('a' + random() % 3));
    for (auto depth = random() % 3; depth > 0; --depth)
      out += std::string("/") + static_cast<char>('a' + random() % 3);
    return out;
  };
  for (int n = 0; n < 10; ++n) know(name(), n % 2 == 0 ? Kind::file : Kind::directory);
  std::set<std::string> unread;
  const auto work = [&](std::size_t reads, bool may_fail) {
    for (; reads > 0; --reads) {
      for (const std::string& path : begin_reads(1)) {
        unread.erase(path);
        end_read(path, may_fail ? static_cast<ReadEnd>(random() % 4) : ReadEnd::done);
      }
    }
    for (const std::string& scan : scans()) {
      const std::string top = scan.substr(0, scan.find('<'));
      std::erase_if(unread, [&](const std::string& path) { return is_at_or_below(path, top); });
    }
  };
  for (int round = 0; round < 100; ++round) {
    for (int step = 0; step < 200; ++step, pass(random() % 100)) {
      const std::string from = name(), path = name();
      const bool is_directory = random() % 2 == 0;
      if (random() % 4 == 0 && from != path) {
        hear({moved(from, path, is_directory)});
        unread.insert(from);
      } else {
        hear({{static_cast<EventKind>(random() % 6), path, {}, is_directory, false, {}}});
      }
      unread.insert(path);
      work(random() % 3, true);
    }
    pass(5000);
    work(100, false);
    table_.on({1, false, env_.last_change});
    ASSERT_THAT(unread, IsEmpty()) << "round " << round;
    ASSERT_FALSE(table_.has_waiting_reads() || table_.is_reading()) << "round " << round;
  }
}

TEST_F(DebouncerTest, TheReusedNameOfAMovedDirectoryIsLeftToAScan) {
  know("photos", Kind::directory);
  know("photos/a");
  hear({moved("photos", "archive", true)});
  EXPECT_THAT(scans(), ElementsAre("archive<photos", "photos"));
  hear({directory(EventKind::arrived, "photos"), closed("photos/upload")});
  pass(1'000);
  EXPECT_THAT(read_all(), ElementsAre("photos", "photos/upload"));
  EXPECT_THAT(scans(), ElementsAre("photos"));
  hear({file(EventKind::created, "photos")});
  pass(1'000);
  EXPECT_THAT(read_all(), IsEmpty());
  EXPECT_THAT(scans(), ElementsAre("photos"));

  table_.on(ScansChanged{1, false, env_.last_change});
  hear({closed("photos")});
  EXPECT_THAT(read_all(), ElementsAre("photos")) << "the scans have ended";
}

TEST_F(DebouncerTest, AMovedFileIsReadBeforeItsOldDirectory) {
  know("photos", Kind::directory);
  know("photos/a");
  table_.mark({{.path = "photos", .directory = true, .missing = true}, core::ReadCause::scan});
  table_.mark({{.path = "archive/a", .moved_from = "photos/a"}, core::ReadCause::scan});
  EXPECT_THAT(read_all(), ElementsAre("archive/a", "photos"));
}

}  // namespace
}  // namespace syncline::testing::debouncer_cases
