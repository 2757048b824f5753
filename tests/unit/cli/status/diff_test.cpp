#include "cli/status/diff.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace syncline::diff_cases {
namespace {

std::string hunks(std::string_view before, std::string_view after) {
  const auto diff = unified_diff(before, after, "a", "b");
  return diff ? diff->substr(std::string_view("--- a\n+++ b\n").size()) : diff.error().message;
}

std::string numbered_lines(int first, int count, int step = 1) {
  std::string text;
  for (int i = 0; i < count; ++i) text += std::to_string(first + i * step) + '\n';
  return text;
}

TEST(Diff, DistantChangesGetHunksOfTheirOwn) {
  EXPECT_EQ(hunks("a\n1\n2\n3\n4\n5\n6\n7\nz\n", "A\n1\n2\n3\n4\n5\n6\n7\nY\nZ\n"),
            "@@ -1,4 +1,4 @@\n-a\n+A\n 1\n 2\n 3\n@@ -6,4 +6,5 @@\n 5\n 6\n 7\n-z\n+Y\n+Z\n");
}

TEST(Diff, HandlesEmptyTextsAndMissingNewlines) {
  EXPECT_EQ(unified_diff("a\n", "a\n", "a", "b").value(), "");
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

TEST(Diff, ShowsOnlyTheChangedLinesOfALongText) {
  const std::string list = numbered_lines(1, 30'000);
  EXPECT_EQ(hunks("a\n" + list + "z\n", "z\n" + list + "a\n"),
            "@@ -1,4 +1,4 @@\n-a\n+z\n 1\n 2\n 3\n"
            "@@ -29999,4 +29999,4 @@\n 29998\n 29999\n 30000\n-z\n+a\n");
}

TEST(Diff, KeepsItsPlaceAmongMovedAndRepeatedLines) {
  EXPECT_EQ(hunks("x\na\nb\na\nc\nd\n", "b\ny\na\nc\n"),
            "@@ -1,6 +1,4 @@\n-x\n-a\n b\n+y\n a\n c\n-d\n");
}

TEST(Diff, RefusesMoreThanAMillionLines) {
  EXPECT_THAT(hunks("a\n", std::string(1'000'001, '\n')),
              testing::HasSubstr("not compared, because one has more than 1,000,000 lines"));
  EXPECT_THAT(hunks("a\n", std::string(1'000'000, '\n')),
              testing::StartsWith("@@ -1,1 +1,1000000"));
}

TEST(Diff, SaysSoIfThereAreTooManyDifferences) {
  EXPECT_THAT(hunks(numbered_lines(1, 200'000), numbered_lines(200'000, 200'000, -1)),
              testing::HasSubstr("not compared, because they have too many differences"));
}

}  // namespace
}  // namespace syncline::diff_cases
