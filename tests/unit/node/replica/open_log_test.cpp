// A file that is never closed is reported until an ignore rule excludes it.
#include "tests/unit/node/replica/farm.h"

namespace syncline::testing::open_log_cases {
namespace {

TEST(OpenLogTest, AnIgnoreRuleEndsTheWaitForAnOpenFile) {
  ReplicaFarm farm(1);
  farm.feed(0, ScanFinished{1});
  std::vector<std::unique_ptr<MemoryFileSystem::Writer>> writers;
  for (const char* path : {"debug.log", "video"}) {
    writers.emplace_back(farm.machines[0].disk->app_open(path))->append("the beginning");
    farm.observe(0, path);
  }
  const auto overdue = [&] {
    for (int n = 0; n < 10; ++n) farm.advance(1000);
    return farm.machines[0].replica->long_waits(1, farm.now_ms, 0);
  };
  ASSERT_EQ(overdue().size(), 2u);
  farm.feed(0, IgnoreChanged{1, std::make_shared<IgnoreRules>(IgnoreRules::parse("*.log\n"))});
  const std::vector<LongWait> waits = overdue();
  ASSERT_EQ(waits.size(), 1u);
  EXPECT_EQ(waits.front().path, "video");
}

}  // namespace
}  // namespace syncline::testing::open_log_cases
