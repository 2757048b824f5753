#include "cli/progress.h"

#include <gtest/gtest.h>

namespace syncline::progress_cases {
namespace {

TEST(ProgressLine, HasABarOnlyIfTheTotalIsKnown) {
  EXPECT_EQ(progress_line("joining", 0, 0, 1), "joining (1s)");
  EXPECT_EQ(progress_line("reading", 1200, 0, 61), "reading: 1,200 (1m 1s)");
  EXPECT_EQ(progress_line("checking files", 1200, 4800, 3),
            "checking files: 1,200 of 4,800 [#####...............]  25 % (3s)");
}

TEST(ProgressLine, DropsATotalThatTheCountHasPassed) {
  EXPECT_EQ(progress_line("checking files", 11, 10, 3), "checking files: 11 (3s)");
}

}  // namespace
}  // namespace syncline::progress_cases
