#include "node/folder/recovery/deletion_series.h"

#include <gtest/gtest.h>

namespace syncline::deletion_series_cases {
namespace {

constexpr std::uint64_t kLongAgo = 1, kNoon = 1'000'000'000, kMinute = 60'000;

void delete_old_files(DeletionSeries& series, std::uint64_t count, std::uint64_t from_ms) {
  for (std::uint64_t i = 0; i < count; ++i) series.add(kLongAgo, from_ms + i);
}

TEST(DeletionSeries, ASeriesSpansAPauseOnlyAfterManyDeletions) {
  DeletionSeries series;
  delete_old_files(series, 1, kNoon - kMinute);
  EXPECT_FALSE(series.undo(kNoon));
  delete_old_files(series, 100, kNoon);
  delete_old_files(series, 100, kNoon + 5 * kMinute);
  EXPECT_EQ(series.undo(kNoon + 10 * kMinute).value().ms, kNoon - 1);
  EXPECT_EQ(series.undo(kNoon + 10 * kMinute).value().files, 200U);
  EXPECT_FALSE(series.undo(kNoon + 16 * kMinute));
}

TEST(DeletionSeries, TemporaryFilesDoNotMoveTheRewindTimeBack) {
  DeletionSeries series;
  for (std::uint64_t ms = kNoon - 60 * kMinute; ms < kNoon; ms += 2000) series.add(ms - 100, ms);
  delete_old_files(series, 50, kNoon);
  series.add(kNoon - 500, kNoon + 50);  // the latest upload
  EXPECT_EQ(series.undo(kNoon + 100).value().ms, kNoon - 1);
  EXPECT_EQ(series.undo(kNoon + 100).value().files, 51U);
}

TEST(DeletionSeries, TheEarliestDeletionMayBePublishedLast) {
  DeletionSeries series;
  delete_old_files(series, 5, kNoon + 3000);
  delete_old_files(series, 5, kNoon);
  EXPECT_EQ(series.undo(kNoon + 4000).value().ms, kNoon - 1);
  EXPECT_EQ(series.undo(kNoon + 4000).value().files, 10U);
}

TEST(DeletionSeries, OnlyASeriesThatHasNotEndedIsProlonged) {
  DeletionSeries series;
  delete_old_files(series, 1, kNoon);
  series.prolong(kNoon + 1000);
  EXPECT_TRUE(series.undo(kNoon + 5 * kMinute));
  series.prolong(kNoon + 20 * kMinute);
  EXPECT_FALSE(series.undo(kNoon + 20 * kMinute));
}

}  // namespace
}  // namespace syncline::deletion_series_cases
