#include "node/daemon/median.h"

#include <gtest/gtest.h>

namespace syncline {
namespace {

TEST(Median, is_of_all_cases_and_not_of_the_groups) {
  const std::vector<std::uint64_t> quiet{1}, busy{500, 600, 700, 800, 900};
  EXPECT_EQ(median_of({}), 0u);
  EXPECT_EQ(median_of({{busy}, {{}, 99}}), 700u);
  EXPECT_EQ(median_of({{quiet}, {quiet}, {busy}}), 600u);
  EXPECT_EQ(median_of({{quiet, 1000}, {busy, 5}}), 1u);
}

}  // namespace
}  // namespace syncline
