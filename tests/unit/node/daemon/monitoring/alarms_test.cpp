#include "node/daemon/monitoring/alarms.h"

#include <gmock/gmock.h>

namespace syncline::alarms_cases {
namespace {

using ::testing::HasSubstr;

TEST(AlarmText, AdvisesARewindOnlyIfTheHistoryReachesBackFarEnough) {
  const AlarmStatus alarm{"web2", {5'000}};
  EXPECT_THAT(alarm_text(alarm, "uploads", {.since_ms = 5'000}),
              HasSubstr("`syncline rewind uploads --to 1970-01-01T00:00:05.000Z`"));
  EXPECT_THAT(alarm_text(alarm, "uploads", {.since_ms = 5'001}),
              HasSubstr("`syncline reject --folder uploads --server web2`"));
}

}  // namespace
}  // namespace syncline::alarms_cases
