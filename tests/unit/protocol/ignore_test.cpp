#include "protocol/ignore.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <ctime>

#include "protocol/limits.h"

namespace syncline::ignore_cases {
namespace {

using ::testing::HasSubstr;
using ::testing::SizeIs;

bool ignores(const char* rules, const char* path, bool directory = false) {
  return IgnoreRules::parse(rules).ignores(path, directory);
}

struct Case {
  const char* rules;
  const char* path;
  bool directory, ignored;
};

class IgnoreCases : public ::testing::TestWithParam<Case> {};

TEST_P(IgnoreCases, MatchTheManual) {
  const Case& c = GetParam();
  EXPECT_EQ(ignores(c.rules, c.path, c.directory), c.ignored)
      << "rules:\n"
      << c.rules << "\npath: " << c.path << (c.directory ? "/" : "");
}

constexpr Case kCases[] = {
    {"*.o", "a.o", false, true},
    {"*.o", "x/y/a.o", false, true},
    {"*.o", "x.o/file", false, true},  // below an excluded directory
    {"*.o", "a.oo", false, false},
    {"/foo", "foo", false, true},
    {"/foo", "x/foo", false, false},
    {"foo/", "foo", true, true},
    {"foo/", "foo", false, false},
    {"foo/", "x/foo/y", false, true},
    {"/foo/*/bar", "foo/x/bar", false, true},
    {"/foo/*/bar", "foo/x/y/bar", false, false},
    {"/foo/**/bar", "foo/x/y/bar", false, true},
    {"/foo/**/bar", "foo/bar", false, false},
    {"b/c", "a/b/c", false, true},
    {"b/c", "a/bb/c", false, false},
    {"b/c", "c", false, false},
    {"**/c", "c", false, true},
    {"**/c", "a/b/c", false, true},
    {"b**c", "a/b/x/c", false, true},
    {"foo/***", "foo", true, true},
    {"foo/***", "foo", false, false},
    {"foo/***", "foo/x", false, true},
    {"foo/***/", "foo", true, true},
    {"foo/***/", "foo", false, false},
    {"foo/***/", "foo/x", false, true},
    {"+ foo/***/\n- *", "foo/x", true, false},
    {"+ foo/***/\n- *", "foo/x", false, true},
    {"+ */\n+ *.jpg\n- *", "d", true, false},
    {"+ */\n+ *.jpg\n- *", "d/a.jpg", false, false},
    {"+ */\n+ *.jpg\n- *", "d/a.png", false, true},
    {"- /d/\n+ /d/keep", "d/keep", false, true},  // nothing below an excluded directory is scanned
    {"a\n!\nb", "a", false, false},
    {"a\n!\nb", "b", false, true},
    {"# a\n; b\n\nc\r\n", "c", false, true},
    {"# a", "# a", false, false},
    {"?[a-c][!x]", "1by", false, true},
    {"?[a-c][!x]", "1bx", false, false},
    {"?[a-c][!x]", "1dy", false, false},
    {"[[:digit:]]*", "7up", false, true},
    {"[[:digit:]]*", "up7", false, false},
    {"a[!b]c", "a/c", false, false},
    {"\\*", "*", false, true},
    {"\\*", "x", false, false},
    {"a\\b", "a\\b", false, true},  // no wildcard: the backslash is itself
    {"*", ".synclineignore", false, false},
    {"*", ".", true, false},
    {"*", "", true, false},           // the root, as the watcher has it
    {"", "a/.syncline", true, true},  // another node's own, or a copy of it
    {"+ *", "a/.syncline/versions/x", false, true},
    {"", "a.syncline/.synclines", false, false},
};
INSTANTIATE_TEST_SUITE_P(Manual, IgnoreCases, ::testing::ValuesIn(kCases));

TEST(Ignore, AMalformedRuleIsOneLineAndTheRestHolds) {
  const IgnoreRules rules =
      IgnoreRules::parse("*.tmp\n[a\n\na//b\n+ \n/\nx*\\\n[[:smile:]]\n*.bak\n");
  EXPECT_EQ(rules.size(), 2u);
  EXPECT_TRUE(rules.ignores("a.tmp", false));
  EXPECT_TRUE(rules.ignores("a.bak", false));
  ASSERT_THAT(rules.problems(), SizeIs(6));
  EXPECT_EQ(rules.problems()[0].line, 2u);
  EXPECT_THAT(rules.problems()[0].text,
              HasSubstr("line 2 is left out: the pattern has a [ without its ]"));
  EXPECT_EQ(rules.problems()[1].line, 4u);
  EXPECT_THAT(rules.problems()[5].text, HasSubstr("line 8"));
}

TEST(Ignore, AByteOrderMarkIsNoPartOfTheFirstRule) {
  EXPECT_TRUE(IgnoreRules::parse("\xef\xbb\xbf- web.config\r\n").ignores("web.config", false));
}

TEST(Ignore, IsBoundedInCountAndLength) {
  std::string text = std::string(limits::ignore_pattern_bytes, 'a') + "\n" +
                     std::string(limits::ignore_pattern_bytes + 1, 'b') + "\n";
  for (std::size_t i = 0; i < limits::ignore_rules + 10; ++i)
    text += "f" + std::to_string(i) + "\n";
  const IgnoreRules rules = IgnoreRules::parse(text);
  EXPECT_TRUE(rules.ignores(std::string(limits::ignore_pattern_bytes, 'a'), false));
  ASSERT_THAT(rules.problems(), SizeIs(2));
  EXPECT_THAT(rules.problems()[0].text, HasSubstr("line 2 is left out"));
  EXPECT_THAT(rules.problems()[1].text, HasSubstr("all below are left out"));
  EXPECT_TRUE(rules.ignores("f" + std::to_string(limits::ignore_rules - 3), false));
  EXPECT_FALSE(rules.ignores("f" + std::to_string(limits::ignore_rules - 2), false));
}

TEST(Ignore, ExtraExclusionsMatchLiterallyAndPrecedeAllRules) {
  const std::vector<std::string> paths{"a/disk", "w[x]*?\\", "back\\slash"};
  const IgnoreRules rules = IgnoreRules::parse("+ *\n").without(paths);
  for (const std::string& path : paths) {
    EXPECT_TRUE(rules.ignores(path, true)) << path;
    EXPECT_TRUE(rules.ignores(path + "/below/it", false)) << path;
  }
  for (const char* path : {"a", "disk", "b/a/disk", "wx123", "a/disk2"})
    EXPECT_FALSE(rules.ignores(path, true)) << path;
  EXPECT_NE(rules.text(), IgnoreRules::parse("+ *\n").text());
}

// A matcher that backtracks needs minutes for the first of these rules.
TEST(Ignore, TheDeepestPathIsMatchedInOnePass) {
  std::string path;
  while (path.size() < 4000) path += "a/";
  const std::clock_t start = std::clock();
  for (const char* rule : {"a/**/a/**/a*b", "**/a/a/a/a*ab", "a**a*a*a*b"}) {
    EXPECT_FALSE(IgnoreRules::parse(rule).ignores(path + "a", false)) << rule;
    EXPECT_TRUE(IgnoreRules::parse(rule).ignores(path + "aaab", false)) << rule;
  }
  EXPECT_LT(std::clock() - start, CLOCKS_PER_SEC / 2);
}

// Each rule had an automaton of its own. These rules then stalled every node for 8 s.
TEST(Ignore, ManyLongRulesCostNoMoreThanAFew) {
  std::string rule, text, path;
  for (int i = 0; i < 195; ++i) rule += "a/**/";
  for (int i = 0; i < 250; ++i) text += rule + "*b" + std::to_string(i) + "\n";
  while (path.size() < 4000) path += "a/";
  const IgnoreRules rules = IgnoreRules::parse(text);
  ASSERT_THAT(rules.problems(), SizeIs(1));
  EXPECT_THAT(rules.problems()[0].text, HasSubstr("line 7 and all below are left out"));
  EXPECT_TRUE(rules.ignores(path + "b5", false));
  EXPECT_FALSE(rules.ignores(path + "b6", false));
}

TEST(Ignore, PlainPathsAndNamesNeedNoCapacityAndKeepTheirOrder) {
  std::string text = "+ /2026/a-long-name-of-a-picture-7.jpg\n+ *-8.jpg\n+ keep/\nkeep\n";
  for (int i = 0; i < 900; ++i)
    text += "/2026/a-long-name-of-a-picture-" + std::to_string(i) + ".jpg\n";
  const IgnoreRules rules = IgnoreRules::parse(text + "+ *.jpg\n");
  EXPECT_THAT(rules.problems(), SizeIs(0));
  for (const int i : {6, 7, 8, 899, 900})
    EXPECT_EQ(rules.ignores("2026/a-long-name-of-a-picture-" + std::to_string(i) + ".jpg", false),
              i == 6 || i == 899);
  EXPECT_FALSE(rules.ignores("x/keep", true));
  EXPECT_TRUE(rules.ignores("x/keep", false));
}

// Many stars must not take many times as long.
TEST(Ignore, ManyWildcardsDoNotTakeExponentialTime) {
  std::string pattern, path(2000, 'a');
  for (int i = 0; i < 100; ++i) pattern += "a*";
  EXPECT_FALSE(ignores((pattern + "b").c_str(), path.c_str()));
  EXPECT_TRUE(ignores(pattern.c_str(), path.c_str()));
}

}  // namespace
}  // namespace syncline::ignore_cases
