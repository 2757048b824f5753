#include "cli/parse_time.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>

#include "cli/output.h"
#include "protocol/text/local_time.h"

namespace syncline::parse_time_cases {
namespace {

std::string parsed(const char* text) {
  const auto time = parse_time(text, *parse_iso8601("2026-05-04T12:00:00.000Z"));
  return time ? iso8601(*time) : "refused";
}

TEST(ParseTime, AcceptsRfc3339AndDurations) {
  EXPECT_EQ(parsed("2026-05-04T10:42:00Z"), "2026-05-04T10:42:00.000Z");
  EXPECT_EQ(parsed("2026-05-04t10:42:01.5z"), "2026-05-04T10:42:01.500Z");
  EXPECT_EQ(parsed("2026-05-04 00:42:00.123456+02:00"), "2026-05-03T22:42:00.123Z");
  EXPECT_EQ(parsed("2026-05-04T9:42-03:30"), "2026-05-04T13:12:00.000Z");
  EXPECT_EQ(parsed("10m ago"), "2026-05-04T11:50:00.000Z");
}

TEST(ParseTime, AcceptsTheZonesThatLogsAndPeopleWrite) {
  for (const char* text :
       {"10:42 UTC", "10:42utc", "2026-05-04 10:42:00 GMT", "today 10:42 Z", "11:42 +0100",
        "2026-05-04 11:42:00+01", "2026-05-04T16:27:00+0545", "05:42 -0500", "05:42:00-05:00",
        "2026-05-04 11:42 +01:00", "2026-05-04 05:42-05:00", "2026-05-04T00:42-10:00"})
    EXPECT_EQ(parsed(text), "2026-05-04T10:42:00.000Z") << text;
  EXPECT_EQ(parsed("2026-05-01 UTC"), "2026-05-01T00:00:00.000Z");
}

TEST(ParseTime, APeriodIncludesTheWholeUnitThatWasTyped) {
  const auto end_of = [](const char* text) {
    return iso8601(
        *parse_time(text, *parse_iso8601("2026-05-04T12:00:00.000Z"), TimeUse::end_of_period));
  };
  EXPECT_EQ(end_of("yesterday UTC"), "2026-05-03T23:59:59.999Z");
  EXPECT_EQ(end_of("10:42 UTC"), "2026-05-04T10:42:59.999Z");
  EXPECT_EQ(end_of("10:42:07 UTC"), "2026-05-04T10:42:07.999Z");
  EXPECT_EQ(end_of("2026-05-04T10:42:07.120Z"), "2026-05-04T10:42:07.120Z");
  EXPECT_EQ(end_of("10m"), "2026-05-04T11:50:00.000Z");
  EXPECT_EQ(parse_time("yesterday", TimeUse::start_of_period), parse_time("yesterday 0:00"));
}

TEST(ParseTime, ATimeWithAZoneIsOnThatZonesDate) {
  EXPECT_EQ(parsed("00:30 +1300"), "2026-05-04T11:30:00.000Z");
  EXPECT_EQ(parsed("yesterday 23:30 +1300"), "2026-05-04T10:30:00.000Z");
}

TEST(ParseTime, APeriodIsNotTakenForAZone) {
  for (const char* text : {"10:20-10:25", "10:00-11:00", "9:00-9:30", "10:00 - 11:00", "10:00-11",
                           "yesterday 10:00-11:00", "2026-05-04 10:00-10:30", "10:00:00-10:30:00",
                           "10:20:00-10:25", "13:00:00-14:00", "10:20-1025"})
    EXPECT_EQ(parsed(text), "refused") << text;
}

TEST(ParseTime, AcceptsWordsSuchAsYesterdayAndAgo) {
  EXPECT_EQ(parsed("now"), "2026-05-04T12:00:00.000Z");
  EXPECT_EQ(parsed("yesterday"), "2026-05-03T12:00:00.000Z");
  EXPECT_EQ(parsed("5 minutes ago"), "2026-05-04T11:55:00.000Z");
  EXPECT_EQ(parsed("an hour ago"), "2026-05-04T11:00:00.000Z");
  EXPECT_EQ(parsed("30d"), "2026-04-04T12:00:00.000Z");
  // These depend on the local zone, in which it may be May 5 already.
  const int later = parsed("today") == parsed("2026-05-05") ? 1 : 0;
  EXPECT_EQ(parsed("yesterday 9:05"), parsed(later ? "2026-05-04 09:05" : "2026-05-03 09:05"));
  EXPECT_EQ(parsed("today"), parsed("00:00"));
  EXPECT_EQ(parsed("2026-05-01"), parsed("2026-05-01T00:00"));
  for (const char* text : {"yesterday 9:05", "today", "2026-05-01"})
    EXPECT_NE(parsed(text), "refused");
}

TEST(ParseDuration, AcceptsUnitsWordsFractionsAndSums) {
  const std::pair<const char*, std::uint64_t> cases[] = {
      {"500ms", 500},          {"7", 7000},
      {"0.1s", 100},           {"1 min", 60'000},
      {"2 mins", 120'000},     {"1.5h", 5'400'000},
      {"1h30m", 5'400'000},    {"1 hour 30 minutes", 5'400'000},
      {"2 days", 172'800'000}, {"a week", 604'800'000}};
  for (const auto& [text, ms] : cases) EXPECT_EQ(parse_duration_ms(text), ms) << text;
  for (const char* text : {"", " ", "s", "-1s", "1h30", "5.", "1 month", "5M", "5ss", "1e3", "an ",
                           "99999999999999999999999d"})
    EXPECT_EQ(parse_duration_ms(text), std::nullopt) << text;
}

class LocalTimes : public testing::Test {
 protected:
  void SetUp() override {
    if (const char* zone = std::getenv("TZ")) zone_before_ = zone;
    set_zone("CET-1CEST,M3.5.0,M10.5.0/3");
  }
  void TearDown() override {
    unsetenv("TZ");
    tzset();
    if (zone_before_) set_zone(zone_before_->c_str());
  }
  static void set_zone(const char* zone) {
    setenv("TZ", zone, 1);
    tzset();
  }
  static void expect_round_trip(const char* utc, const char* local) {
    EXPECT_EQ(exact_local_time(*parse_iso8601(utc)), local);
    EXPECT_EQ(parsed(local), utc);
  }

 private:
  std::optional<std::string> zone_before_;
};

TEST_F(LocalTimes, AnErrorShowsItsTimeInTheLocalZoneAndKeepsItsWords) {
  const std::string utc = "2026-05-04T12:00:00.120Z";
  const Error sent{.message = "dump " + utc + " is from", .time_ms = parse_iso8601(utc)->ms};
  ::testing::internal::CaptureStderr();
  failed(decode_reply<Done>(encode_reply(std::unexpected(sent))).error());
  EXPECT_EQ(::testing::internal::GetCapturedStderr(),
            "syncline: dump " + utc + " is from 2026-05-04T14:00:00.120+02:00\n");
  EXPECT_EQ(parsed("2026-05-04 14:00:00"), "2026-05-04T12:00:00.000Z");
}

TEST_F(LocalTimes, AnExactTimeRoundTripsEvenWhenDaylightSavingTimeEnds) {
  expect_round_trip("2026-10-25T00:30:00.001Z", "2026-10-25T02:30:00.001+02:00");
  expect_round_trip("2026-10-25T01:30:00.001Z", "2026-10-25T02:30:00.001+01:00");
  set_zone("NST3:30");
  expect_round_trip("2026-01-01T01:00:00.999Z", "2025-12-31T21:30:00.999-03:30");
  set_zone("UTC0");
  expect_round_trip("2026-01-01T01:00:00.999Z", "2026-01-01T01:00:00.999Z");
}

TEST(ParseTime, RefusesMalformedTimes) {
  for (const char* text :
       {"", "10", "todays", "yesterday 25:00", " ago", "25:00", "10:4", "10:42+2", "10:42Z02:00",
        "2026-02-30T10:42Z", "2026-13-04", "99999d ago", "10:42:00.000x"})
    EXPECT_EQ(parsed(text), "refused") << text;
}

}  // namespace
}  // namespace syncline::parse_time_cases
