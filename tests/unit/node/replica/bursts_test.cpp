#include "node/replica/history/bursts.h"

#include <gtest/gtest.h>

namespace syncline::bursts_cases {
namespace {

void add_run(core::Bursts& bursts, std::uint64_t first_ms, std::uint64_t files,
             std::uint64_t gap_ms) {
  for (std::uint64_t n = 0; n < files; ++n) bursts.add(first_ms + n * gap_ms);
}

TEST(EndOfMassChange, IncludesALaterWaveButNoSmallCleanup) {
  core::Bursts bursts;
  add_run(bursts, 10'000, 300, 1);
  add_run(bursts, 70'000, 40, 1);
  add_run(bursts, 73'000, 12, 1);
  const std::uint64_t end_ms = bursts.end_of_mass_change({9'999, 10'200});
  EXPECT_GE(end_ms, 70'039u);
  EXPECT_LT(end_ms, 73'000u);
}

TEST(EndOfMassChange, FollowsASlowAttackToItsLastFile) {
  core::Bursts bursts;
  add_run(bursts, 10'000, 250, 3'000);
  bursts.add(900'000);
  const std::uint64_t end_ms = bursts.end_of_mass_change({9'999, 610'000});
  EXPECT_GE(end_ms, 757'000u);
  EXPECT_LT(end_ms, 900'000u);
}

}  // namespace
}  // namespace syncline::bursts_cases
