#include "protocol/check.h"

#include <gtest/gtest.h>

#include <csignal>
#include <string>

namespace syncline {
namespace {

TEST(CheckDeathTest, AFailureNamesItsPlaceAndItsSubjectInOneLine) {
  const std::string path = "a\nb.jpg";
  EXPECT_EXIT(CHECK(path.empty(), path), testing::KilledBySignal(SIGABRT),
              "check_test.cpp:[0-9]+: the check `path.empty\\(\\)` failed for a[^\n]+b.jpg; ");
}

TEST(Check, TheSubjectCostsNothingWhileTheConditionHolds) {
  int conditions = 0;
  int subjects = 0;
  CHECK(++conditions > 0, std::to_string(++subjects));
  EXPECT_EQ(conditions, 1);
  EXPECT_EQ(subjects, 0);
}

}  // namespace
}  // namespace syncline
