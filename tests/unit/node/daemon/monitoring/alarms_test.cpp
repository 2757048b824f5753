#include "node/daemon/monitoring/alarms.h"

#include <gmock/gmock.h>

namespace syncline::alarms_cases {
namespace {

using ::testing::HasSubstr;

// A rewind would also bring back what somebody has deleted on purpose since.
TEST(AlarmText, AdvisesToUndoOnlyTheChangesOfItsServer) {
  EXPECT_THAT(alarm_text({"web2", {5'000}}, "uploads", {.since_ms = 5'000}),
              HasSubstr("`syncline reject --folder uploads --server web2`"));
}

}  // namespace
}  // namespace syncline::alarms_cases
