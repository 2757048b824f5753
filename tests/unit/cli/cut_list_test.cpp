#include <gtest/gtest.h>

#include "cli/output.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

TEST(CutList, AWholeListGetsNoLine) {
  EXPECT_EQ(cut_list_line(0), "");
  EXPECT_EQ(cut_list_line(limits::status_held - 1), "");
  EXPECT_EQ(cut_list_line(limits::status_held, limits::status_held), "");
}

TEST(CutList, TheRestIsCountedIfThatIsPossible) {
  EXPECT_EQ(cut_list_line(limits::status_held, limits::status_held + 3), "and 3 more\n");
  EXPECT_EQ(cut_list_line(limits::status_held),
            "only the first 1,000 are listed; there may be more\n");
}

}  // namespace
}  // namespace syncline
