// How much of the index the loop reads for one change.
#include "node/replica/ledger/policy.h"
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::loop_cost_cases {
namespace {

// Counts the items that ranges return.
class CountingKv final : public Kv {
 public:
  explicit CountingKv(Kv& kv) : kv_(kv) {}
  std::size_t items = 0;

  KvItems range(BytesView first, BytesView last, std::size_t max_items) override {
    KvItems found = kv_.range(first, last, max_items);
    items += found.size();
    return found;
  }
  std::optional<Bytes> get(BytesView key) override { return kv_.get(key); }
  Status apply(KvBatch batch) override { return kv_.apply(std::move(batch)); }
  std::uint64_t applied() override { return kv_.applied(); }
  std::uint64_t durable() override { return kv_.durable(); }
  void flush() override { kv_.flush(); }
  Status flush_wait() override { return kv_.flush_wait(); }
  const KvRecovery& recovery() const override { return kv_.recovery(); }
  void report_damage(const std::string& what) override { kv_.report_damage(what); }

 private:
  Kv& kv_;
};

class LoopCostTest : public ::testing::Test {
 protected:
  // Restarts the node with an index that has nothing in its cache.
  void begin_counting(std::string_view rules) {
    ReplicaFarm::Machine& machine = farm_.machines[0];
    machine.replica.reset();
    machine.index = *Index::open(kv_.emplace(*machine.kv));
    farm_.restart(0);
    farm_.feed(0, IgnoreChanged{1, std::make_shared<IgnoreRules>(IgnoreRules::parse(rules))});
    farm_.feed(0, ScanFinished{1});
    for (int n = 0; n < 20; ++n) farm_.advance(200);
  }
  void make_directory(const std::string& path) {
    disk().app_make_directory(path);
    farm_.observe(0, path);
  }
  MemoryFileSystem& disk() { return *farm_.machines[0].disk; }

  std::optional<CountingKv> kv_;
  ReplicaFarm farm_{1};
};

// Each directory of a removed tree is asked whether something below still needs it.
TEST_F(LoopCostTest, ARemovedDirectoryOfIgnoredFilesIsJudgedByItsChildrenAlone) {
  constexpr std::size_t kLevels = 100;
  farm_.feed(0, ScanFinished{1});
  std::vector<std::string> paths;
  for (std::string path = "d"; paths.size() < 2 * kLevels; path += "/d") {
    make_directory(paths.emplace_back(path));
    farm_.upload(0, paths.emplace_back(path + "/x.tmp"), "");
  }
  begin_counting("*.tmp\n");
  for (auto path = paths.rbegin(); path != paths.rend(); ++path) disk().app_remove(*path);
  farm_.observe(0, "d");
  ASSERT_EQ(farm_.machines[0].index->get(1, "d")->live->content.kind, Kind::deleted);
  kv_->items = 0;
  farm_.upload(0, "d", "a file in its place");
  EXPECT_EQ(farm_.machines[0].index->get(1, "d")->live->content.kind, Kind::file);
  EXPECT_LT(kv_->items, kLevels / 2);
}

TEST_F(LoopCostTest, ADirectoryThatIgnoredFilesKeepIsJudgedWithoutItsTombstones) {
  constexpr std::size_t kFiles = core::kPageEntries + 1;
  begin_counting("*.tmp\n");
  make_directory("d");
  for (std::size_t n = 0; n < kFiles; ++n) {
    const std::string path = "d/" + std::to_string(n);
    farm_.upload(0, path, "");
    disk().app_remove(path);
    farm_.observe(0, path);
  }
  core::Env env(*farm_.machines[0].index, {});
  const core::MemberIds members(env);
  core::Policy policy(env.index, members, 1, FolderMode::send_receive);
  policy.rules = std::make_shared<IgnoreRules>(IgnoreRules::parse("*.tmp\n"));
  kv_->items = 0;
  EXPECT_TRUE(policy.has_only_held("d"));
  EXPECT_LT(kv_->items, kFiles / 2);
}

TEST_F(LoopCostTest, ADirectoryOfManyIgnoredFilesIsJudgedWithoutReadingThemAll) {
  constexpr std::size_t kFiles = 1500;
  farm_.feed(0, ScanFinished{1});
  make_directory("d");
  for (std::size_t n = 0; n < kFiles; ++n) farm_.upload(0, "d/" + std::to_string(n) + ".tmp", "");
  begin_counting("*.tmp\n");
  core::Env env(*farm_.machines[0].index, {});
  const core::MemberIds members(env);
  core::Policy policy(env.index, members, 1, FolderMode::send_receive);
  policy.rules = std::make_shared<IgnoreRules>(IgnoreRules::parse("*.tmp\n"));
  kv_->items = 0;
  EXPECT_TRUE(policy.has_only_held("d"));
  EXPECT_LT(kv_->items, kFiles / 2);
  kv_->items = 0;
  EXPECT_NE(policy.search_synced_child("d", "", 64).resume_after, "");
  EXPECT_LT(kv_->items, kFiles / 2);
}

TEST(LongSearchTest, ASyncedFileBehindManyIgnoredOnesBringsItsDirectoryBack) {
  constexpr std::size_t kFiles = 200;
  ReplicaFarm farm(2, true);
  const auto settle = [&] {
    for (int n = 0; n < 20; ++n) farm.advance(200);
  };
  const auto name = [](std::size_t n) { return "d/" + std::to_string(n) + ".tmp"; };
  for (std::size_t n = 0; n < 2; ++n) farm.feed(n, ScanFinished{1});
  farm.link_all();
  MemoryFileSystem& disk = *farm.machines[0].disk;
  disk.app_make_directory("d");
  farm.observe(0, "d");
  for (std::size_t n = 0; n < kFiles; ++n) farm.upload(0, name(n), "");
  settle();
  for (std::size_t n = 0; n < 2; ++n) {
    farm.feed(n, IgnoreChanged{1, std::make_shared<IgnoreRules>(IgnoreRules::parse("*.tmp\n"))});
    farm.feed(n, ScanFinished{1});
  }
  settle();
  farm.held = [](const ReplicaFarm::Packet& packet) {
    return packet.to == 0 && packet.is<Entries>();
  };
  farm.upload(1, "d/last", "");
  settle();
  for (std::size_t n = 0; n < kFiles; ++n) disk.app_remove(name(n));
  disk.app_remove("d");
  farm.observe(0, "d");
  settle();
  ASSERT_EQ(farm.machines[0].index->get(1, "d")->live->content.kind, Kind::deleted);
  EXPECT_EQ(farm.machines[1].index->get(1, "d")->live->cause, Cause::revival);
}

// The index has no key range for just the entries of such a directory.
TEST_F(LoopCostTest, ANewPathBelowAVeryLongOneDoesNotReadItsSiblings) {
  constexpr std::size_t kPaths = 100;
  begin_counting("");
  std::string top = "d";
  make_directory(top);
  for (int level = 0; level < 2; ++level) make_directory(top += "/" + std::string(240, 'n'));
  kv_->items = 0;
  for (std::size_t n = 0; n < kPaths; ++n) {
    const std::string directory = top + "/" + std::to_string(n);
    make_directory(directory);
    EXPECT_TRUE(farm_.machines[0].index->below(1, directory, "", 1).empty());
    farm_.upload(0, directory + "/f", "");
  }
  for (std::size_t n = 0; n < kPaths; ++n) {
    for (const char* name : {"/f", ""}) {
      disk().app_remove(top + "/" + std::to_string(n) + name);
      farm_.observe(0, top + "/" + std::to_string(n) + name);
    }
  }
  EXPECT_LT(kv_->items, 10 * kPaths);
}

TEST(ConflictCostTest, IndexReadsPerConflictDoNotGrowWithEarlierConflicts) {
  std::optional<CountingKv> kv;
  ReplicaFarm farm(2, true);
  farm.history = {};
  farm.machines[0].replica.reset();
  farm.machines[0].index = *Index::open(kv.emplace(*farm.machines[0].kv));
  for (std::size_t n : {0u, 1u}) {
    farm.restart(n);
    farm.feed(n, ScanFinished{1});
  }
  farm.link_all();
  std::size_t line = 0;
  const auto items_of_races = [&](int races) {
    kv->items = 0;
    for (; races > 0; --races) {
      for (std::size_t n : {0u, 1u}) farm.upload(n, "log", std::to_string(++line));
      farm.run();
      farm.advance(100);
    }
    return kv->items;
  };
  items_of_races(20);
  const std::size_t early = items_of_races(20);
  items_of_races(100);
  EXPECT_LT(items_of_races(20), early * 5 / 4);
  EXPECT_EQ(farm.machines[0].index->conflicts_of(1, "log").size(), 160u);
}

TEST(AlarmCostTest, UploadsDoNotRecountTheHistory) {
  constexpr std::size_t kFiles = 1'000;
  std::optional<CountingKv> kv;
  ReplicaFarm farm(2, true);
  farm.history = {};
  farm.machines[1].replica.reset();
  farm.machines[1].index = *Index::open(kv.emplace(*farm.machines[1].kv));
  for (std::size_t n : {0u, 1u}) {
    farm.restart(n);
    farm.feed(n, ScanFinished{1});
  }
  farm.link_all();
  const auto pass_seconds = [&](int seconds) {
    for (int n = 0; n < seconds * 10; ++n) farm.advance(100);
  };
  for (std::size_t n = 0; n < kFiles; ++n) farm.upload(0, std::to_string(n), std::to_string(n));
  pass_seconds(10);
  for (std::size_t n = 0; n < kFiles; ++n) {
    farm.machines[0].disk->app_remove(std::to_string(n));
    farm.observe(0, std::to_string(n));
  }
  pass_seconds(20);
  ASSERT_EQ(farm.machines[1].replica->history_summary(1).alarms.at(0).files, kFiles);
  kv->items = 0;
  for (int n = 0; n < 5; ++n) {
    farm.upload(0, "avatar", "picture " + std::to_string(n));
    pass_seconds(1);
  }
  EXPECT_LT(kv->items, 2 * kFiles);
}

}  // namespace
}  // namespace syncline::testing::loop_cost_cases
