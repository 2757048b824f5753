#include "protocol/ignore_mistake.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "protocol/ignore.h"
#include "protocol/limits.h"

namespace syncline::ignore_mistake_cases {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr const char* kFolder = "/srv/uploads";

std::vector<std::size_t> warned_lines(const std::string& text) {
  const IgnoreRules rules = IgnoreRules::parse(text);
  std::vector<std::size_t> lines;
  for (const IgnoreProblem& warning : rules.warnings()) {
    if (warning.exceptions.empty()) lines.push_back(warning.line);  // else see access_rule_test.cpp
  }
  return lines;
}

TEST(RuleMistake, EachHabitGetsTheRightForm) {
  const std::vector<std::pair<const char*, const char*>> cases{
      {R"(\private\)", "`/private/`"},
      {R"(logs\*.log)", "`logs/*.log`"},
      {R"(- *\cache\*)", "`- */cache/*`"},
      {R"(.\cache\\pages)", "`/cache/pages`"},
      {R"(my\ file)", "`my file`"},
      {R"(\#draft)", "`- #draft`"},
      {R"("/private/")", "`/private/`"},
      {"- '*.sql'", "`- *.sql`"},
      {R"("a b"/)", "`a b/`"},
      {R"(/"My Files"/x)", "`/My Files/x`"},
      {R"("+ *.jpg",)", "`+ *.jpg`"},
      {"\xe2\x80\x9c/a/\xe2\x80\x9d", "`/a/`"},
      {"/srv/uploads/private/", "`/private/`"},
      {"(?i)/tmp1", "`/[Tt][Mm][Pp]1`"},
      {"(?d)(?i)*.[ch]", "`*.[ch]`"},
      {"(?d).DS_Store", "`.DS_Store`"},
      {"*.log *.tmp", "`*.log` and `*.tmp`"},
      {"- cache/  /logs/", "`- cache/` and `- /logs/`"},
      {"*.{zip,sql}", "`*.zip` and `*.sql`"},
      {"/{a,b}/{c,d}", "`/a/c` and `/a/d` and `/b/c` and `/b/d`"},
      {"/cache/ # rebuilt", "`/cache/`"},
      {"*.tmp\t#temporary", "`*.tmp`"},
      {"*.tmp ; temporary", "`*.tmp`"},
      {"/cache/ ", "`/cache/`"},
      {"-  /cache/\xc2\xa0", "`- /cache/`"},
      {"!keep.tmp", "`+ keep.tmp`"},
      {"+/keep", "`+ /keep`"},
      {"--exclude='/cache/'", "`/cache/`"},
      {"./cache/", "`/cache/`"}};
  for (const auto& [rule, right] : cases)
    EXPECT_THAT(rule_mistake(rule, kFolder), EndsWith(std::string("; write ") + right)) << rule;
  EXPECT_THAT(rule_mistake(R"("c:\InetPub\uploads\cache\" # big)", "C:/inetpub/uploads"),
              EndsWith("; write `/cache/`"));
}

TEST(RuleMistake, SomeHaveOnlyAReason) {
  EXPECT_THAT(rule_mistake("/Vertr\xe4ge/", kFolder), HasSubstr("not UTF-8"));
  EXPECT_THAT(rule_mistake("D:/other/cache/", kFolder), EndsWith("own path"));
  EXPECT_THAT(rule_mistake("/srv/uploads/", kFolder), EndsWith("own path"));
  EXPECT_THAT(rule_mistake("  # why", kFolder), HasSubstr("first column"));
  std::string many;
  for (int i = 0; i < 200; ++i) many += "{a,b}";
  EXPECT_THAT(rule_mistake(many, kFolder), EndsWith("its own rule"));
}

TEST(RuleMistake, OrdinaryNamesAreNoMistake) {
  for (const char* rule : {"/Invoice #12.pdf",
                           "* copy*",
                           "My Files/",
                           "- #draft#",
                           "/{3F2504E0-4F89}/",
                           "/it's \"new\".jpg",
                           "/a (1).jpg",
                           "/Vertr\xc3\xa4ge/",
                           "/srv/uploads2/",
                           "/srv/",
                           "/uploads/",
                           R"(/a\[1].jpg)",
                           R"(*\.jpg)",
                           R"(a[\\]b)",
                           "[*]",
                           "-old",
                           "+1.png",
                           "- !important",
                           "~$*",
                           "a,b",
                           "**/c/***",
                           "?:/x"})
    EXPECT_EQ(rule_mistake(rule, kFolder), "") << rule;
  EXPECT_EQ(rule_mistake("/srv/uploads/private/", ""), "");
}

TEST(RuleMistake, ARuleThatOthersOverruleIsNamed) {
  EXPECT_THAT(warned_lines("*\n+ *.jpg\n"), ElementsAre(2));
  EXPECT_THAT(warned_lines("+ */\n/cache/\n"), ElementsAre(2));
  EXPECT_THAT(warned_lines("+ /cache/keep\n/cache/\n"), ElementsAre(1));
  EXPECT_THAT(warned_lines("/.synclineignore\n"), ElementsAre(1));
  for (const char* good : {"+ */\n+ *.jpg\n*\n", "+ /cache/keep\n/cache/*\n", "/a\n+ a\n",
                           "+ /a/\n+ /a/2026/\n+ /a/*/x.jpg\n*\n", "+ [!.]*\n*\n", "/a/\n/a/b\n",
                           "+ /a/***\n*\n", "\"a\"\n!\n"})
    EXPECT_THAT(warned_lines(good), IsEmpty()) << good;
}

TEST(RuleMistake, AdviceNeverHasARuleThatWouldBeRefused) {
  EXPECT_EQ(ignore_add_command("media", "/a b/"), "syncline ignore add --folder media '/a b/'");
  EXPECT_EQ(ignore_add_command("", "/a # b"), "syncline ignore add PATH");
  EXPECT_EQ(ignore_add_command("", "/$(id)"), "syncline ignore add PATH");
}

TEST(IgnoreFileForm, LinesEndInLfCrlfOrCr) {
  const IgnoreRules rules = IgnoreRules::parse("# why\r/a/\r\n\r/b/\n/c/");
  EXPECT_EQ(rules.decide("a/x", false).rule->line, 2U);
  EXPECT_EQ(rules.decide("b/x", false).rule->line, 4U);
  EXPECT_EQ(rules.decide("c/x", false).matched, "c");
}

TEST(IgnoreFileForm, Utf16CountsByItsOwnBytes) {
  const std::string bytes("\xff\xfe\xe4\0\r\0\n\0", 8);
  const IgnoreRules rules = IgnoreRules::parse(bytes);
  EXPECT_TRUE(rules.ignores("\xc3\xa4", false));
  EXPECT_EQ(rules.text(), bytes);
  EXPECT_THAT(IgnoreRules::parse(bytes + "/cache/\n").problems().at(0).text, HasSubstr("UTF-16"));
  for (const std::string name : {"odd", "even"}) {
    const IgnoreRules mixed = IgnoreRules::parse(bytes + name + '\n');
    EXPECT_TRUE(mixed.ignores("\xc3\xa4", false) && mixed.ignores(name, false)) << name;
  }
}

TEST(IgnoreFileForm, AnOverlongFileIsStillReportedAfterARestart) {
  const IgnoreRules first = IgnoreRules::parse("a\n" + std::string(limits::ignore_file_bytes, 'b'));
  const IgnoreRules again = IgnoreRules::parse(first.text());
  EXPECT_EQ(again.size(), 1U);
  EXPECT_THAT(again.problems().at(0).text, HasSubstr("longer than"));
}

}  // namespace
}  // namespace syncline::ignore_mistake_cases
