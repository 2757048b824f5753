#include "protocol/text/text.h"

#include <gtest/gtest.h>

namespace syncline {
namespace {

TEST(Iso8601, FormatsAndParsesExactly) {
  EXPECT_EQ(iso8601({0}), "1970-01-01T00:00:00.000Z");
  EXPECT_EQ(iso8601({951'782'399'999}), "2000-02-28T23:59:59.999Z");
  EXPECT_EQ(iso8601({951'782'400'000}), "2000-02-29T00:00:00.000Z");
  EXPECT_EQ(iso8601({~0ull}), "9999-12-31T23:59:59.999Z");
  for (const std::uint64_t ms :
       {1ull, 1'777'898'096'789ull, 4'102'444'800'000ull, 253'402'300'799'999ull})
    EXPECT_EQ(parse_iso8601(iso8601({ms})), WallTime{ms});
  for (const char* bad :
       {"", "2026-05-04", "2026-05-04T12:34:56Z", "2026-02-30T00:00:00.000Z",
        "2026-05-04T24:00:00.000Z", "2026-05-04T12:60:00.000Z", "1969-12-31T23:59:59.999Z",
        "2026-05-04 12:34:56.789Z", "+026-05-04T12:34:56.789Z"})
    EXPECT_FALSE(parse_iso8601(bad)) << bad;
}

TEST(Utf8, AcceptsOnlySequencesThatRfc3629Allows) {
  for (const char* good : {"", "a", "\xc3\xa9", "\xe2\x82\xac", "\xf0\x9f\x98\x80",
                           "\xf4\x8f\xbf\xbf", "\xed\x9f\xbf", "\xee\x80\x80"})
    EXPECT_TRUE(is_utf8(good)) << good;
  for (const char* bad :
       {"\x80", "\xc3", "\xc0\xaf", "\xc1\xbf", "\xe0\x80\x80", "\xed\xa0\x80", "\xf0\x80\x80\x80",
        "\xf4\x90\x80\x80", "\xf5\x80\x80\x80", "\xff", "a\xe2\x82"})
    EXPECT_FALSE(is_utf8(bad));
}

TEST(ShellWord, QuotesANameOrReplacesItWithAPlaceholder) {
  EXPECT_EQ(shell_word("web-1.media_x"), "web-1.media_x");
  EXPECT_EQ(shell_word("my média (1)/漢.jpg"), "'my média (1)/漢.jpg'");
  for (const char* name : {"it's", "it’s", "a‛b", "a\"b", "a;b", "a&b", "a|b", "a>b", "$a", "`a`",
                           "%a%", "a^b", "a!", "a\\", "a\nb", "\xff", "-a", "a --yes b"})
    EXPECT_EQ(shell_word(name), "NAME") << name;
  EXPECT_EQ(shell_word("/srv/it's"), "PATH");
  EXPECT_EQ(shell_word(""), "''");
}

TEST(Printable, LetsNoControlCharacterThrough) {
  EXPECT_EQ(printable("a\x1b[2Jb"), "a\\x1b[2Jb");
  EXPECT_EQ(printable("\xc2\x9b"
                      "31m\x7f\n"),
            "\\x9b31m\\x7f\\x0a");  // C1: a CSI in one character
  EXPECT_EQ(printable("caf\xc3\xa9 \xff"), "caf\xc3\xa9 \xef\xbf\xbd");
}

}  // namespace
}  // namespace syncline
