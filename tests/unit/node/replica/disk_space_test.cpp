// Disks that are full, take nothing, or refuse single files.
#include "storage/folder/names.h"
#include "tests/unit/node/replica/ready_support.h"

namespace syncline::testing::disk_space_cases {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class FreeSpaceTest : public Ready {
 protected:
  MemoryFileSystem& disk() { return *farm_.machines[1].disk; }
  void wait(unsigned seconds) {
    for (unsigned i = 0; i < seconds; ++i) farm_.advance(1'000);
  }
  void stays_ready() {
    for (unsigned ms = 0; ms < 30'000; ms += 50) {
      farm_.advance(50);
      ASSERT_EQ(of(1).state, State::ready) << of(1).reason;
    }
  }
  // As many that come without their bytes, which are to be fetched.
  void bring(std::size_t count, std::size_t bytes) {
    farm_.cut(0, 1);
    upload_many(0, count, bytes);
    farm_.link_all();
  }
  std::size_t shown(std::size_t count) {
    std::size_t out = 0;
    for (std::size_t i = 0; i < count; ++i)
      out += disk().app_stat("f" + std::to_string(i)).has_value();
    return out;
  }
  std::vector<std::string> staged() {
    std::vector<std::string> out;
    for (const DirectoryItem& item : disk().app_list(folder_names::kStaging)) {
      if (item.type == FileType::file) out.push_back(item.name);
    }
    return out;
  }
};

TEST_F(FreeSpaceTest, NothingIsFetchedThatAFullDiskHasNoSpaceFor) {
  start();
  disk().space_left(0);
  bring(20, 100'000);
  wait(5);
  std::size_t wants = 0;
  farm_.held = [&](const ReplicaFarm::Packet& p) {
    wants += p.is<Want>();
    return false;
  };
  wait(60);
  EXPECT_EQ(wants, 0u);
  EXPECT_EQ(of(1).folders.at(0).full, 20u);
  disk().space_left(550'000);
  wait(4);
  EXPECT_EQ(shown(20), 5u);
  EXPECT_EQ(of(1).state, State::stopped);
  disk().heal();
  wait(4);
  EXPECT_EQ(shown(20), 20u);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
  EXPECT_THAT(replica(1).problems(), IsEmpty());
}

TEST_F(FreeSpaceTest, ALargeFileThatDoesNotFitBlocksNoSmallFile) {
  start();
  disk().space_left(600'000);
  bring(1, 1'000'000);
  wait(5);
  EXPECT_THAT(staged(), IsEmpty());
  farm_.upload(0, "small", std::string(100'000, 's'));
  farm_.run();
  EXPECT_EQ(farm_.shown(1, "small").size(), 100'000u);
  EXPECT_EQ(of(1).state, State::stopped);
  farm_.machines[0].disk->app_remove("f0");
  farm_.observe(0, "f0");
  wait(1);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
}

TEST_F(FreeSpaceTest, DeletionsElsewhereRelieveAFullDiskHoweverMuchWaits) {
  start();
  farm_.upload(0, "old", std::string(1'000, 'o'));
  farm_.run();
  disk().space_left(0);
  constexpr std::size_t more_than_are_tried_again = 17'000;
  bring(more_than_are_tried_again, 1);
  wait(10);
  farm_.machines[0].disk->app_remove("old");
  farm_.observe(0, "old");
  wait(2);
  EXPECT_EQ(farm_.shown(1, "old"), "(nothing)");
}

TEST_F(FreeSpaceTest, ADiskThatFailsAllWritesIsUnhealthy) {
  start();
  farm_.upload(0, "a", "old");
  farm_.run();
  disk().io_error_on("a").io_error_on(folder_names::part({}));
  farm_.upload(0, "a", "new");
  farm_.run();
  wait(6);
  EXPECT_EQ(of(1).state, State::stopped);
  EXPECT_THAT(of(1).reason, HasSubstr("cannot write to this server's disk"));
  disk().heal();
  wait(6);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
  EXPECT_EQ(farm_.shown(1, "a"), "new");
}

TEST_F(FreeSpaceTest, FilesThatCannotBeWrittenMakeNoNodeUnreadyHoweverMany) {
  start();
  constexpr std::size_t count = 1'200;
  for (std::size_t i = 0; i < count; ++i) disk().io_error_on("f" + std::to_string(i));
  upload_many(0, count);
  farm_.run();
  wait(12);
  EXPECT_EQ(of(1).state, State::ready) << of(1).reason;
  ASSERT_THAT(replica(1).problems(), SizeIs(1'001));
  EXPECT_THAT(replica(1).problems().back().text, HasSubstr("only the first 1000 problems"));
  disk().heal();
  wait(6);
  EXPECT_EQ(shown(count), count);
  EXPECT_THAT(replica(1).problems(), IsEmpty());
}

TEST_F(FreeSpaceTest, AFileHeldOpenMakesNoNodeUnready) {
  start();
  farm_.upload(0, "log", "old");
  farm_.run();
  auto writer = disk().app_open("log", false);
  farm_.upload(0, "log", "new");
  farm_.run();
  stays_ready();
  ASSERT_THAT(replica(1).problems(), SizeIs(1));
  EXPECT_EQ(replica(1).problems().front().path, "log");
  EXPECT_THAT(replica(1).problems().front().text, HasSubstr("open for writing"));
  writer.reset();
  wait(6);
  EXPECT_EQ(farm_.shown(1, "log"), "new");
  EXPECT_THAT(replica(1).problems(), IsEmpty());
}

// As a FIFO does, which no read can take for a version.
TEST_F(FreeSpaceTest, AFifoInThePlaceOfAFileMakesNoNodeUnready) {
  start();
  farm_.machines[1].fifo = "a";
  disk().app_write("a", "in its place");
  farm_.upload(0, "a", "from elsewhere");
  farm_.run();
  stays_ready();
  EXPECT_EQ(replica(1).explain(1, "a", Kind::file, farm_.now()).reason, PathReason::stuck);
  ASSERT_THAT(replica(1).problems(), SizeIs(1));
  EXPECT_EQ(replica(1).problems().front().path, "a");
}

TEST_F(FreeSpaceTest, NoStagingFileRemainsOfAVersionReplacedBeforeItsRetry) {
  start();
  farm_.held = [&](const ReplicaFarm::Packet& p) {
    if (p.is<Piece>() && !staged().empty()) disk().fail_at(disk().operations());
    return false;
  };
  farm_.upload(0, "film", std::string(2 << 20, 'x'));
  farm_.run();
  ASSERT_THAT(staged(), SizeIs(1));
  farm_.held = nullptr;
  farm_.machines[0].disk->app_remove("film");
  farm_.observe(0, "film");
  farm_.run();
  EXPECT_THAT(staged(), IsEmpty());
}

TEST_F(FreeSpaceTest, ARestartDoesNotInflateTheBacklogsAge) {
  start();
  hold_contents();
  bring(3, 100'000);
  farm_.restart(1);
  farm_.feed(1, ScanFinished{1});
  farm_.link_all();
  wait(1);
  EXPECT_EQ(of(1).folders.at(0).changes, 3u);
  EXPECT_LT(of(1).folders.at(0).behind_ms, 5'000u);
}

}  // namespace
}  // namespace syncline::testing::disk_space_cases
