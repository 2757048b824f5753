#include <gmock/gmock.h>

#include "cli/recover/rewind_report.h"

namespace syncline {
namespace {

TEST(RenderRewind, ReportsEnoughSpaceOnlyIfTheSpaceIsAlreadyFree) {
  const auto text_for = [](std::uint64_t free_bytes, std::uint64_t replaced_bytes) {
    RewindReply reply;
    reply.space = {{"web1", 100, free_bytes, replaced_bytes}};
    return render_rewind(reply, false);
  };
  EXPECT_THAT(text_for(100, 0), ::testing::HasSubstr("has enough disk space"));
  EXPECT_THAT(text_for(60, 40), ::testing::HasSubstr("low disk space on web1"));
  EXPECT_THAT(text_for(60, 39), ::testing::HasSubstr("NOT ENOUGH DISK SPACE on web1"));
}

}  // namespace
}  // namespace syncline
