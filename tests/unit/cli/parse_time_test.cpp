#include "cli/parse_time.h"

#include <gtest/gtest.h>

namespace syncline::parse_time_cases {
namespace {

std::string parsed(const char* text) {
  const auto time = parse_time(text, *parse_iso8601("2026-05-04T12:00:00.000Z"));
  return time ? iso8601(*time) : "refused";
}

TEST(ParseTime, TakesRfc3339AndDurations) {
  EXPECT_EQ(parsed("2026-05-04T10:42:00Z"), "2026-05-04T10:42:00.000Z");
  EXPECT_EQ(parsed("2026-05-04t10:42:01.5z"), "2026-05-04T10:42:01.500Z");
  EXPECT_EQ(parsed("2026-05-04 00:42:00.123456+02:00"), "2026-05-03T22:42:00.123Z");
  EXPECT_EQ(parsed("2026-05-04T9:42-03:30"), "2026-05-04T13:12:00.000Z");
  EXPECT_EQ(parsed("10m ago"), "2026-05-04T11:50:00.000Z");
}

TEST(ParseTime, RefusesEverythingElse) {
  for (const char* text : {"", "10", "10m", " ago", "25:00", "10:4", "10:42+2", "10:42Z02:00",
                           "2026-02-30T10:42Z", "2026-05-04", "99999d ago", "10:42:00.000x"})
    EXPECT_EQ(parsed(text), "refused") << text;
}

}  // namespace
}  // namespace syncline::parse_time_cases
