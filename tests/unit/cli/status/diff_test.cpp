#include "cli/status/diff.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace syncline::diff_cases {
namespace {

std::string hunks(std::string_view before, std::string_view after) {
  return unified_diff(before, after, "a", "b").substr(std::string_view("--- a\n+++ b\n").size());
}

TEST(Diff, DistantChangesGetHunksOfTheirOwn) {
  EXPECT_EQ(hunks("a\n1\n2\n3\n4\n5\n6\n7\nz\n", "A\n1\n2\n3\n4\n5\n6\n7\nY\nZ\n"),
            "@@ -1,4 +1,4 @@\n-a\n+A\n 1\n 2\n 3\n@@ -6,4 +6,5 @@\n 5\n 6\n 7\n-z\n+Y\n+Z\n");
}

TEST(Diff, HandlesEmptyTextsAndMissingNewlines) {
  EXPECT_EQ(unified_diff("a\n", "a\n", "a", "b"), "");
  EXPECT_EQ(hunks("", "a\n"), "@@ -0,0 +1,1 @@\n+a\n");
  EXPECT_EQ(hunks("a\n", ""), "@@ -1,1 +0,0 @@\n-a\n");
  EXPECT_EQ(hunks("a\n", "a"), "@@ -1,1 +1,1 @@\n-a\n+a\n\\ No newline at end of file\n");
}

TEST(Diff, LongUnrelatedTextsAreShownWhole) {
  std::string before, after;
  for (int i = 0; i < 50'000; ++i) {
    before += "x\n";
    after += "y\n";
  }
  const std::string diff = hunks(before, after);
  EXPECT_EQ(std::ranges::count(diff, 'x'), 50'000);
  EXPECT_EQ(std::ranges::count(diff, 'y'), 50'000);
}

}  // namespace
}  // namespace syncline::diff_cases
