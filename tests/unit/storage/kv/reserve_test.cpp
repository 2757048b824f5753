#include "storage/kv/reserve.h"

#include "storage/kv/file.h"
#include "tests/unit/storage/kv/kv_support.h"

namespace syncline::kv_test {
namespace {

// On Windows, the file of even an empty database has the size of the memory map.
TEST(Reserve, FollowsThePagesInUseAndNotTheSizeOfTheFile) {
  const TempDirectory directory;
  KvOptions options = options_for(directory / "kv");
  options.keeps_reserve = true;
  must_open(options).reset();
  fs::resize_file(directory / "kv/data.mdb", options.map_bytes);
  Reserve(options.directory).refill(16 << 20);
  ASSERT_TRUE(fs::exists(directory / "kv/reserve-9"));
  {
    const auto kv = must_open(options);
    ASSERT_TRUE(kv->apply({{"key", "value"}}));
    ASSERT_TRUE(kv->flush_wait());
  }
  EXPECT_TRUE(fs::exists(directory / "kv/reserve-5"));
  EXPECT_FALSE(fs::exists(directory / "kv/reserve-6"));
}

TEST(Reserve, ARunningNodeLeavesSomeSpaceForTheNextStart) {
  const TempDirectory directory;
  ASSERT_TRUE(make_private_directory(directory / "kv"));
  Reserve running(directory / "kv");
  running.refill(0);
  EXPECT_FALSE(running.spend_on([] { return Status(fail(Error::Code::full, "full")); }));
  ASSERT_TRUE(fs::exists(directory / "kv/reserve-1"));
  EXPECT_TRUE(Reserve(directory / "kv").spend_on_start([&] {
    return fs::exists(directory / "kv/reserve-1") ? fail(Error::Code::full, "full") : Status();
  }));
  running.refill(0);
  EXPECT_TRUE(fs::exists(directory / "kv/reserve-1"));
}

}  // namespace
}  // namespace syncline::kv_test
