#include "protocol/text/diff.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "protocol/text/text.h"

namespace syncline::diff_cases {
namespace {

std::string hunks(std::string_view before, std::string_view after) {
  const auto diff = unified_hunks(before, after);
  return diff.compared ? diff.hunks : diff.note;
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
  EXPECT_EQ(hunks("a\n", "a\n"), "");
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
              testing::HasSubstr("not compared, because one has more than a million lines"));
  EXPECT_THAT(hunks("a\n", std::string(1'000'000, '\n')),
              testing::StartsWith("@@ -1,1 +1,1000000"));
}

TEST(Diff, SaysSoIfThereAreTooManyDifferences) {
  EXPECT_THAT(hunks(numbered_lines(1, 200'000), numbered_lines(200'000, 200'000, -1)),
              testing::HasSubstr("not compared, because they have too many differences"));
}

TEST(Diff, ShowsBytesThatAreNotUtf8) {
  EXPECT_EQ(compare_versions("M\xfcller\n", "M\xf6ller\n", false),
            (Difference{.text = true, .hunks = "@@ -1,1 +1,1 @@\n-M\\xfcller\n+M\\xf6ller\n"}));
}

TEST(Diff, NamesTheDifferencesThatItsLinesDoNotShow) {
  EXPECT_EQ(compare_versions("a\r\nb\r\n", "a\r\nc\r\n", false),
            (Difference{.text = true, .hunks = "@@ -1,2 +1,2 @@\n a\n-b\n+c\n"}));
  EXPECT_EQ(compare_versions("a\r\n", "a\n", false).note,
            "the versions differ, but not in their text; lines end with CRLF in the current "
            "version, and with LF in the losing one");
  EXPECT_THAT(compare_versions("a\r\nb\n", "a\nb\r\n", false).note,
              testing::HasSubstr("both CRLF and LF"));
  const Difference encoded = compare_versions(std::string("\xff\xfez\0", 4), "z", false);
  EXPECT_FALSE(encoded.same);
  EXPECT_THAT(encoded.note, testing::HasSubstr("UTF-16LE, and the losing one has no byte order"));
}

TEST(Diff, ABriefOneKeepsEveryDifferenceOfALongLine) {
  const std::string filler(5'000, '.'), context(100, '.');
  EXPECT_EQ(
      compare_versions(filler + "a.b" + filler + '\n', filler + "A.B" + filler + '\n', true).hunks,
      "@@ -1,1 +1,1 @@\n-…" + context + "a.b" + context + "…\n+…" + context + "A.B" + context +
          "…\n");
}

TEST(Diff, ABriefOneSaysWhenItLeavesDifferencesOut) {
  const std::string filler(100'000, '.');
  for (const std::string& loser : {numbered_lines(1, 3'000), "x" + filler + "x"})
    EXPECT_THAT(compare_versions("y" + filler + "y", loser, true).note,
                testing::HasSubstr("not all differences are shown"));
}

TEST(Diff, ABriefOneShowsBothSidesOfALongChange) {
  const std::string brief =
      compare_versions(numbered_lines(1, 2'500), numbered_lines(5'001, 2'500), true).hunks;
  EXPECT_THAT(brief, testing::HasSubstr("\n-1000\n+5001\n"));
  EXPECT_EQ(compare_versions("a\nb", "c", true).hunks, hunks("a\nb", "c"));
}

TEST(Diff, RefusesWhatWouldMostlyBeEscapes) {
  EXPECT_FALSE(compare_versions(std::string(2 << 20, '\x01'), "a", true).compared);
  EXPECT_FALSE(compare_versions(std::string(4 << 20, '\xff'), "a", false).compared);
}

TEST(VisibleText, TextsThatDifferLookDifferent) {
  EXPECT_EQ(visible_text("a\tb \n\x1b\xfc\\xfc\\n\xc2\x85"),
            "a\tb \n\\x1b\\xfc\\x5cxfc\\n\\u{0085}");
  EXPECT_EQ(visible_path("a b/é.jpg"), "a b/é.jpg");
  EXPECT_EQ(visible_path(" a  b /e\xcc\x81\xc2\xa0\n "),
            "\\x20a \\x20b\\x20/e\\u{0301}\\u{00a0}\\x0a\\x20");
}

}  // namespace
}  // namespace syncline::diff_cases
