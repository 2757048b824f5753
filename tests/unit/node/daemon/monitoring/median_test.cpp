#include "node/daemon/monitoring/median.h"

#include <gtest/gtest.h>

#include "node/daemon/monitoring/upload_sampler.h"

namespace syncline {
namespace {

TEST(Median, WeighsEachSampleByItsNumberOfCases) {
  Median hour, busy;
  EXPECT_EQ(hour.get(), 0u);
  for (const std::uint64_t value : {500u, 600u, 707u, 800u, 900u}) busy.add(value, 1);
  EXPECT_EQ(busy.get(), 700u);
  hour.add(1, 2);
  hour.add(busy);
  EXPECT_EQ(hour.get(), 600u);
  hour.add(1, 1000);
  EXPECT_EQ(hour.get(), 1u);
}

// The burst is written within a tenth of a second, and its file number n takes n milliseconds.
TEST(Median, OfSampledUploadsReflectsABurstAmongQuietSeconds) {
  using namespace std::chrono_literals;
  for (const std::uint64_t files : {200u, 1'000u, 7'000u, 100'000u}) {
    UploadSampler sampler;
    Median median;
    Clock::time_point now{};
    std::size_t samples = 0;
    const auto upload = [&](Clock::duration pause, std::uint64_t delay_ms) {
      if (!sampler.on_upload(now += pause)) return;
      median.add(delay_ms, sampler.take());
      ++samples;
    };
    for (int n = 0; n < 5; ++n) upload(2s, 1);
    now += 2s;
    for (std::uint64_t n = 1; n <= files; ++n) upload(1us, n);
    for (int n = 0; n < 5; ++n) upload(2s, 1);
    EXPECT_GT(median.get(), files * 4 / 10) << files;
    EXPECT_LT(median.get(), files * 6 / 10) << files;
    EXPECT_LT(samples, 64u);
  }
}

}  // namespace
}  // namespace syncline
