#include "node/replica/base/priority_of.h"

#include <gtest/gtest.h>

namespace syncline::core {
namespace {

constexpr std::uint64_t kFoundAtMs = 1'800'000'000'000;

Priority priority_of_found_file(std::uint64_t mtime_ms) {
  Record version;
  version.content = {
      .kind = Kind::file, .size = 100, .mtime_ns = static_cast<std::int64_t>(mtime_ms) * 1'000'000};
  set_found_ms(version, kFoundAtMs);
  return priority_of(version, kFoundAtMs + 10);
}

TEST(PriorityOf, AnUploadDuringTheFirstScanIsNotBackgroundWork) {
  EXPECT_EQ(priority_of_found_file(kFoundAtMs - 5), Priority::awaited);
}

TEST(PriorityOf, FilesFoundByTheFirstScanAreBackgroundWork) {
  EXPECT_EQ(priority_of_found_file(kFoundAtMs - 30'000), Priority::background);
  EXPECT_EQ(priority_of_found_file(kFoundAtMs + 86'400'000), Priority::background);
}

}  // namespace
}  // namespace syncline::core
