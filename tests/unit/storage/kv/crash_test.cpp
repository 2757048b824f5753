#include <condition_variable>
#include <mutex>
#include <random>

#include "storage/index/index.h"
#include "tests/unit/storage/kv/kv_support.h"

namespace syncline::crash_cases {
namespace {

using namespace kv_test;

TEST(KvLmdb, RecoveryReportsHowTheLastRunEnded) {
  TempDirectory temp;
  {
    auto kv = must_open(options_for(temp / "index"));
    EXPECT_TRUE(kv->recovery().clean);
    ASSERT_TRUE(kv->apply({{"a", "1"}}));
  }
  {
    auto kv = must_open(log_only(temp / "index"));
    EXPECT_TRUE(kv->recovery().clean);
    EXPECT_FALSE(kv->recovery().power_loss);
    ASSERT_TRUE(kv->apply({{"b", "1"}, {"c", "1"}}));
    ASSERT_TRUE(kv->apply({{"b", std::nullopt}}));
  }
  {  // killed in the same boot
    auto kv = must_open(log_only(temp / "index"));
    EXPECT_FALSE(kv->recovery().clean);
    EXPECT_FALSE(kv->recovery().power_loss);
    EXPECT_EQ(all_of(*kv), (Model{{"a", "1"}, {"c", "1"}}));
  }
  KvOptions after = log_only(temp / "index");
  after.boot_id = "boot-2";
  for (int i = 0; i < 2; ++i) {  // the second time after a crash before anything became durable
    auto kv = must_open(after);
    EXPECT_TRUE(kv->recovery().power_loss);
    EXPECT_EQ(all_of(*kv), (Model{{"a", "1"}})) << "the log may speak of files that are torn";
  }
  after.sync_files = nullptr;
  ASSERT_TRUE(must_open(after)->flush_wait());
  EXPECT_TRUE(must_open(after)->recovery().clean);
}

TEST(KvLmdb, AfterAPowerLossTheRestOfTheLogIsReturnedAsLostChanges) {
  TempDirectory temp;
  ASSERT_TRUE(must_open(options_for(temp / "index"))->apply({{"a", "durable"}}));
  {
    auto kv = must_open(log_only(temp / "index"));
    ASSERT_TRUE(kv->apply({{"a", "lost"}, {"b", "lost"}}));
    ASSERT_TRUE(kv->apply({{"b", std::nullopt}}));
    ASSERT_TRUE(kv->apply({{"c", "torn"}}));
  }
  EXPECT_TRUE(must_open(log_only(temp / "index"))->take_lost_changes().empty()) << "only a kill";
  for (const auto& file : fs::directory_iterator(temp / "index")) {
    if (file.path().filename().string().starts_with("wal-"))
      fs::resize_file(file, file.file_size() - 1);
  }
  KvOptions after = log_only(temp / "index");
  after.boot_id = "boot-2";
  const auto kv = must_open(after);
  const KvOverlay lost = kv->take_lost_changes();
  EXPECT_EQ(KvBatch(lost.begin(), lost.end()), (KvBatch{{"a", "lost"}, {"b", std::nullopt}}));
  EXPECT_EQ(all_of(*kv), (Model{{"a", "durable"}}));
}

// What kill -9 would leave of an open one.
std::string killed(TempDirectory& temp, const char* name) {
  std::string copy = temp / name;
  fs::create_directory(copy);
  for (const auto& file : fs::directory_iterator(temp / "index")) {
    std::error_code failed;  // the commit thread may just be deleting a log that it has stored
    fs::copy(file.path(), copy / file.path().filename(), failed);
    EXPECT_FALSE(failed && fs::exists(file.path())) << file.path();
  }
  return copy;
}

KvOptions in_boot(const char* boot, KvOptions options) {
  options.boot_id = boot;
  return options;
}

TEST(KvLmdb, APowerLossIsReportedUntilTheNextBatchIsApplied) {
  TempDirectory temp;
  auto kv = must_open(options_for(temp / "index"));
  ASSERT_TRUE(kv->apply({{"a", "1"}}));
  ASSERT_TRUE(kv->flush_wait());
  const std::string after = killed(temp, "after");
  for (int i = 0; i < 2; ++i)
    EXPECT_TRUE(must_open(in_boot("boot-2", options_for(after)))->recovery().power_loss)
        << "also where the first start after it has failed";
  ASSERT_TRUE(must_open(in_boot("boot-2", log_only(after)))->apply({{"mark", "1"}}));
  kv = must_open(in_boot("boot-2", log_only(after)));
  EXPECT_FALSE(kv->recovery().power_loss);
  EXPECT_EQ(kv->get("mark"), "1");
  kv.reset();
  EXPECT_TRUE(must_open(in_boot("boot-3", log_only(after)))->recovery().power_loss)
      << "the mark was not durable yet";
}

TEST(KvLmdb, AStartThatFailsAfterALossOfPowerLeavesTheIndexUnverified) {
  TempDirectory temp;
  auto kv = must_open(options_for(temp / "index"));
  ASSERT_TRUE(Index::open(*kv));
  ASSERT_TRUE(kv->flush_wait());
  const std::string after = killed(temp, "after");
  for (int i = 0; i < 2; ++i) {  // closed in good order, as when an address is not there yet
    const auto started = must_open(in_boot("boot-2", options_for(after)));
    const auto index = Index::open(*started);
    ASSERT_TRUE(index);
    EXPECT_TRUE((*index)->after_power_loss());
  }
}

TEST(KvLmdb, ACloseIsCleanOnlyOnceTheFilesAreSynced) {
  TempDirectory temp;
  KvOptions options = options_for(temp / "index");
  bool works = true;
  options.sync_files = [&] { return works ? Status{} : no_sync(); };
  auto kv = must_open(options);
  ASSERT_TRUE(kv->apply({{"a", "1"}}));
  ASSERT_TRUE(kv->flush_wait());
  works = false;
  kv.reset();
  EXPECT_TRUE(must_open(in_boot("boot-2", options_for(temp / "index")))->recovery().power_loss);
}

TEST(KvLmdb, ReplayedBatchesBecomeDurableWithTheNextBatch) {
  TempDirectory temp;
  ASSERT_TRUE(must_open(log_only(temp / "index"))->apply({{"a", "1"}}));
  std::mutex mutex;
  std::condition_variable groups;
  std::vector<std::uint64_t> seen;
  KvOptions options = options_for(temp / "index");
  options.on_durable = [&](std::uint64_t durable) {
    const std::lock_guard lock(mutex);
    seen.push_back(durable);
    groups.notify_all();
  };
  auto kv = must_open(options);
  must_open(options_for(temp / "other"))->flush();  // some time for a group that should not begin
  EXPECT_EQ(kv->applied(), 1u);
  EXPECT_EQ(kv->durable(), 0u);
  ASSERT_TRUE(kv->apply({{"mark", "1"}}));
  std::unique_lock lock(mutex);
  groups.wait(lock, [&] { return !seen.empty(); });
  EXPECT_EQ(seen, std::vector<std::uint64_t>{2});
}

TEST(KvLmdb, ATornLogGivesWholeBatchesFromTheBeginning) {
  TempDirectory temp;
  const std::vector<Model> states = five_in_the_log(temp / "index");
  const auto files = log_files(temp / "index");
  ASSERT_FALSE(files.empty());
  const Bytes log = read_whole(files.back());
  std::size_t best = 0;
  for (std::size_t size = 0; size <= log.size(); ++size) {
    const std::string copy = temp / "copy";
    fs::remove_all(copy);
    fs::copy(temp / "index", copy);
    write_whole(copy + "/" + fs::path(files.back()).filename().string(),
                BytesView(log).substr(0, size));
    auto kv = must_open(log_only(copy));
    ASSERT_EQ(all_of(*kv), states[kv->applied()]) << "cut at " << size;
    ASSERT_GE(kv->applied(), best) << "cut at " << size;
    best = kv->applied();
    // The lost numbers are given again, and what is written under them is what the next open finds.
    ASSERT_TRUE(kv->apply({{"new", "life"}}));
    Model next = states[best];
    next["new"] = "life";
    kv.reset();
    ASSERT_EQ(all_of(*must_open(log_only(copy))), next) << "cut at " << size;
  }
  EXPECT_EQ(best, 5u);
}

TEST(KvLmdb, ReplayStopsAtAFlippedByteInTheLog) {
  TempDirectory temp;
  const std::vector<Model> states = five_in_the_log(temp / "index");
  const auto files = log_files(temp / "index");
  const Bytes log = read_whole(files.back());
  for (std::size_t at = 0; at < log.size(); ++at) {
    const std::string copy = temp / "copy";
    fs::remove_all(copy);
    fs::copy(temp / "index", copy);
    Bytes bad = log;
    bad[at] = static_cast<char>(bad[at] ^ (1 << (at % 8)));
    write_whole(copy + "/" + fs::path(files.back()).filename().string(), bad);
    const auto kv = open_lmdb_kv(log_only(copy));
    if (!kv) {
      ASSERT_EQ(kv.error().code, Error::Code::unsupported) << "at " << at;  // the version byte
      continue;
    }
    ASSERT_EQ(all_of(**kv), states[(*kv)->applied()]) << "at " << at;
    if (at >= 16) {
      ASSERT_LT((*kv)->applied(), 5u) << "at " << at;
    }
  }
}

// Such as a signature: they are not copied on their way into the log.
TEST(KvLmdb, LongValuesComeBackFromTheLogWithTheirWholeBatchOrNotAtAll) {
  TempDirectory temp;
  const KvBatch batch{{"a", "short"},
                      {"b", Bytes(300'000, 'b')},
                      {"c", std::nullopt},
                      {"d", Bytes(64 << 10, 'd')},
                      {"e", ""}};
  Model before{{"c", "1"}}, after = before;
  apply_to(after, batch);
  {
    auto kv = must_open(log_only(temp / "index"));
    ASSERT_TRUE(kv->apply({{"c", "1"}}));
    ASSERT_TRUE(kv->apply(batch));
  }
  const std::string file = log_files(temp / "index").back();
  const Bytes log = read_whole(file);
  EXPECT_EQ(all_of(*must_open(log_only(temp / "index"))), after);
  for (const std::size_t lost : {1u, 100u, 65'600u, 65'700u, 200'000u}) {
    const std::string copy = temp / "copy";
    fs::remove_all(copy);
    fs::copy(temp / "index", copy);
    write_whole(copy + "/" + fs::path(file).filename().string(),
                BytesView(log).substr(0, log.size() - lost));
    EXPECT_EQ(all_of(*must_open(log_only(copy))), before) << lost << " bytes are missing";
  }
}

// No group begins before the close.
KvOptions one_log_file(const std::string& directory) {
  KvOptions options = log_only(directory);
  options.group_ms_quiet = options.group_ms_max = 3'600'000;
  return options;
}

TEST(KvLmdb, LogFilesAfterALostFileAreNeverReplayed) {
  TempDirectory temp;
  {
    // Two groups in two files: the first is stuck in its sync while the second gathers.
    std::mutex mutex;
    std::condition_variable stuck_or_free;
    bool stuck = false, free = false;
    KvOptions options = one_log_file(temp / "index");
    options.sync_files = [&] {
      std::unique_lock lock(mutex);
      stuck = true;
      stuck_or_free.notify_all();
      stuck_or_free.wait(lock, [&] { return free; });
      return no_sync();
    };
    auto kv = must_open(options);
    ASSERT_TRUE(kv->apply({{"a", "1"}}));
    kv->flush();
    std::unique_lock lock(mutex);
    stuck_or_free.wait(lock, [&] { return stuck; });
    for (const char* key : {"b", "c", "d", "e"}) ASSERT_TRUE(kv->apply({{key, "1"}}));
    free = true;
    stuck_or_free.notify_all();
  }
  const auto files = log_files(temp / "index");
  ASSERT_EQ(files.size(), 2u);
  EXPECT_EQ(all_of(*must_open(log_only(temp / "index"))).size(), 5u);
  fs::remove(files[0]);
  {
    auto kv = must_open(one_log_file(temp / "index"));
    EXPECT_EQ(all_of(*kv), Model{});
    for (const char* key : {"x", "y", "z"}) ASSERT_TRUE(kv->apply({{key, "1"}}));
  }
  // The numbers 2 and 3 have been given again; 4 and 5 of the lost row would fit behind them.
  EXPECT_EQ(all_of(*must_open(options_for(temp / "index"))),
            (Model{{"x", "1"}, {"y", "1"}, {"z", "1"}}));
}

TEST(KvLmdb, CommittedGroupsLeaveNoLogBehind) {
  TempDirectory temp;
  auto kv = must_open(options_for(temp / "index"));
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(kv->apply({{fmt::format("{}", i), "v"}}));
    ASSERT_TRUE(kv->flush_wait());
  }
  kv.reset();
  EXPECT_TRUE(log_files(temp / "index").empty());
}

}  // namespace
}  // namespace syncline::crash_cases
