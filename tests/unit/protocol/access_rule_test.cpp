#include "protocol/access_rule.h"

#include <gmock/gmock.h>

#include <set>

#include "protocol/arrival.h"
#include "protocol/former_directory.h"
#include "protocol/ignore_edit.h"

namespace syncline::access_rule_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(AccessRuleName, OnlyWebConfigCountsInAnyCase) {
  for (const char* path : {".htaccess", "a/.htaccess", "web.config", "a/b/wEB.cONFIg"})
    EXPECT_TRUE(is_access_rule(path)) << path;
  for (const char* path : {".HTACCESS", "web.config/a", "aweb.config", "web_config", ""})
    EXPECT_FALSE(is_access_rule(path)) << path;
}

TEST(AccessRuleName, EverySpellingIsFoundInAFewLookups) {
  for (const std::string& name : web_config_spellings()) {
    const std::set<std::string> names{"W", "Wa", "a.jpg", name, "wEb", "web.d"};
    unsigned lookups = 0;
    const auto holds = [&](const std::string& path) { return names.contains(path.substr(2)); };
    const auto name_after = [&](const std::string& path) -> std::optional<std::string> {
      ++lookups;
      const auto next = names.upper_bound(path.substr(2));
      return next == names.end() ? std::nullopt : std::optional(*next);
    };
    EXPECT_EQ(find_access_rule_in("d", holds, name_after), "d/" + name);
    EXPECT_LE(lookups, names.size());
  }
}

TEST(AccessRuleMark, LeavesTheOtherFieldsAlone) {
  Record tombstone{.path = "d/.htaccess"};
  set_went_with_directory(tombstone, Hlc{0});
  set_found_ms(tombstone, 7);
  remember_directory(tombstone, {.kind = Kind::directory, .mode = 0700});
  EXPECT_EQ(went_with_directory(tombstone), Hlc{0});
  set_went_with_directory(tombstone, std::nullopt);
  EXPECT_FALSE(went_with_directory(tombstone));
  EXPECT_EQ(found_ms(tombstone), 7u);
  EXPECT_EQ(last_directory(tombstone).value().mode, 0700u);
}

std::vector<std::string> exceptions_of(std::string_view text) {
  const IgnoreRules rules = IgnoreRules::parse(text);
  std::vector<std::string> all;
  for (const IgnoreProblem& warning : rules.warnings()) all.append_range(warning.exceptions);
  return all;
}

TEST(IgnoredAccessRule, APatternThatExcludesItByAccidentIsNamed) {
  for (const char* text : {".*", ".[!.]*", ".ht*", "**/.*", "/uploads/.*", "/.*", "/.htaccess\n.*"})
    EXPECT_THAT(exceptions_of(text), ElementsAre("+ .htaccess")) << text;
  EXPECT_THAT(exceptions_of("*.config"), ElementsAre("+ web.config", "+ Web.config"));
  EXPECT_THAT(exceptions_of("+ */\n+ *.pdf\n*"), ::testing::SizeIs(3));
}

TEST(IgnoredAccessRule, OtherRulesStaySilent) {
  for (const char* text : {".git", ".*/", "*.log", ".htaccess", "/a/.htaccess", "**/.htaccess",
                           "+ .htaccess\n.*", ".*\n.htaccess", "/cache/*", "/cache/**", "*",
                           "+ .htaccess\n/cache/*", "/cache/\n/cache/.*"})
    EXPECT_THAT(exceptions_of(text), IsEmpty()) << text;
}

TEST(IgnoredAccessRule, TheOfferedExceptionLetsTheRuleBeAdded) {
  const std::vector<IgnoreRule> hidden{{0, ".*"}}, exception{{0, "+ .htaccess"}};
  EXPECT_THAT(with_rules_added("", hidden, "").error().message, HasSubstr("`+ .htaccess`"));
  EXPECT_EQ(with_rules_added("+ .htaccess\n", hidden, "").value().bytes, "+ .htaccess\n.*\n");
  EXPECT_EQ(with_rules_added(".*\n", exception, "").value().bytes, "+ .htaccess\n.*\n");
}

}  // namespace
}  // namespace syncline::access_rule_cases
