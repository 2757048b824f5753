#include "protocol/ignore_edit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "protocol/limits.h"

namespace syncline::ignore_edit_cases {
namespace {

using ::testing::HasSubstr;

// Both return the new file, or the error.
std::string added(const std::string& bytes, const std::vector<std::string>& texts) {
  std::vector<IgnoreRule> rules;
  rules.reserve(texts.size());
  for (const std::string& text : texts) rules.push_back({0, text});
  const auto edit = with_rules_added(bytes, rules, "/srv/uploads");
  return edit ? edit->bytes : "error: " + edit.error().message;
}

std::string removed(const std::string& bytes, const std::vector<IgnoreRule>& rules) {
  const auto edit = with_rules_removed(bytes, rules);
  return edit ? edit->bytes : "error: " + edit.error().message;
}

TEST(IgnoreEdit, TheFileKeepsItsForm) {
  EXPECT_EQ(added("", {"b", "a"}), "b\na\n");
  EXPECT_EQ(added("*.sql", {"/cache/"}), "*.sql\n/cache/\n");
  EXPECT_EQ(added("\xef\xbb\xbf# \xe4\r\n\r\nx", {"y"}), "\xef\xbb\xbf# \xe4\r\n\r\nx\r\ny\r\n");
  EXPECT_EQ(added("- x", {"x", "x"}), "- x");
}

TEST(IgnoreEdit, AFormThatTheLastReleaseCannotReadIsConverted) {
  EXPECT_EQ(added("x\ry\r", {"x"}), "x\ny\n");
  EXPECT_EQ(added(std::string("\xff\xfex\0\r\0\n\0", 8), {"y"}), "\xef\xbb\xbfx\r\ny\r\n");
}

TEST(IgnoreEdit, ARuleGoesAboveTheOneThatWouldOverruleIt) {
  EXPECT_EQ(added("a\n*.tmp\n", {"+ keep.tmp"}), "a\n+ keep.tmp\n*.tmp\n");
  EXPECT_EQ(added("*.tmp\n+ keep.tmp\n", {"+ keep.tmp"}), "+ keep.tmp\n*.tmp\n");
  EXPECT_EQ(added("+ */\n+ *.jpg\n*\n", {"/cache/"}), "/cache/\n+ */\n+ *.jpg\n*\n");
  EXPECT_EQ(added("+ keep.tmp\n", {"*.tmp"}), "+ keep.tmp\n*.tmp\n");
}

TEST(IgnoreEdit, ARuleWithoutAnEffectIsRefused) {
  EXPECT_THAT(added("", {"good", "a\\b"}), HasSubstr("write `a/b`"));
  EXPECT_THAT(added("", {"/srv/uploads/a"}), HasSubstr("write `/a`"));
  EXPECT_THAT(added("/cache/\n", {"+ /cache/keep"}), HasSubstr("excludes a directory above"));
  EXPECT_THAT(added("", {"[a"}), HasSubstr("without its ]"));
  EXPECT_THAT(added("", {"a\r*"}), HasSubstr("line break"));
  EXPECT_THAT(added("", {"#a"}), HasSubstr("write `- #a`"));
  EXPECT_THAT(added("a\n", {"!"}), HasSubstr("clear all"));
  EXPECT_THAT(added("", {" "}), HasSubstr("empty"));
  EXPECT_EQ(added("\"old\"\n", {"new"}), "\"old\"\nnew\n");
}

TEST(IgnoreEdit, NoRuleIsLostToALimit) {
  std::string full;
  for (std::size_t i = 0; i < limits::ignore_rules; ++i) full += std::to_string(i) + ".x\n";
  EXPECT_THAT(added(full, {"one more"}), HasSubstr("more than 1000 rules"));
  EXPECT_THAT(added(full + "too many\n", {"one more"}), HasSubstr("no room"));
  EXPECT_THAT(added(full, {"+ 0.x"}), HasSubstr("no room"));
  const std::string comment(limits::ignore_file_bytes - 2, '#');
  EXPECT_THAT(added(comment, {"abc"}), HasSubstr("no room"));
  EXPECT_THAT(removed("a\n" + comment + "\nb\n", {{0, "a"}}), HasSubstr("longer than"));
  EXPECT_THAT(added(std::string("a\0\n\0", 4), {"b"}), HasSubstr("zero bytes"));
}

TEST(IgnoreEdit, ARuleIsRemovedByItsTextOrItsLine) {
  EXPECT_EQ(removed("# why\r\n- a\r\n+ a\r\na", {{0, "a"}}), "# why\r\n+ a\r\n");
  EXPECT_EQ(removed("1\n\xe4\n2\n", {{2, ""}}), "1\n2\n");
  EXPECT_THAT(removed("a\n", {{0, "a"}, {0, "b"}}), HasSubstr("no rule `b`"));
  EXPECT_THAT(removed("# why\n", {{1, ""}}), HasSubstr("no rule in line 1"));
}

}  // namespace
}  // namespace syncline::ignore_edit_cases
