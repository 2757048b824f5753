// A deletion counts from the watcher's event, however late the node publishes it.
#include <gtest/gtest.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::removal_time_cases {
namespace {

class RemovalTimeTest : public ::testing::Test {
 protected:
  RemovalTimeTest() {
    for (std::size_t n = 0; n < 2; ++n) farm_.feed(n, ScanFinished{1});
    farm_.link_all();
    farm_.machines[0].disk->app_make_directory("css", 0755);
    farm_.observe(0, "css");
    for (const char* path : {"css/a", "css/b"}) farm_.upload(0, path, "old");
    farm_.run();
    farm_.cut(0, 1);
    farm_.advance(1000);
  }
  // Returns the time of the flush.
  std::uint64_t flush() {
    for (const char* path : {"css/a", "css/b", "css"}) farm_.machines[0].disk->app_remove(path);
    const std::uint64_t flushed_ms = farm_.now().wall_ms;
    farm_.advance(1000);
    return flushed_ms;
  }
  void regenerate() {
    farm_.upload(1, "css/a", "new");
    farm_.advance(1000);
  }
  void publish_flush(std::uint64_t flushed_ms) {
    for (const char* path : {"css/a", "css/b", "css"}) {
      Observation absence = farm_.machines[0].folder->observe(path, {});
      absence.removed_ms = flushed_ms;
      farm_.tell(0, absence);
    }
    farm_.link_all();
    for (int second = 0; second < 3; ++second) farm_.advance(1000);
  }

  testing::ReplicaFarm farm_{2, true};
};

TEST_F(RemovalTimeTest, AFileThatIsWrittenAfterTheFlushStays) {
  const std::uint64_t flushed_ms = flush();
  regenerate();
  publish_flush(flushed_ms);
  for (std::size_t n = 0; n < 2; ++n) {
    EXPECT_EQ(farm_.shown(n, "css/a"), "new") << n;
    EXPECT_EQ(farm_.shown(n, "css/b"), "(nothing)") << n;
    EXPECT_EQ(farm_.machines[n].index->counts(1).open_conflicts, 0u) << n;
  }
}

TEST_F(RemovalTimeTest, AFileThatWasWrittenBeforeTheFlushGoes) {
  regenerate();
  publish_flush(flush());
  for (std::size_t n = 0; n < 2; ++n) EXPECT_EQ(farm_.shown(n, "css/a"), "(nothing)") << n;
}

}  // namespace
}  // namespace syncline::removal_time_cases
