#include "node/membership/invites.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "protocol/limits.h"

namespace syncline::invites_cases {
namespace {

using ::testing::HasSubstr;

class InvitesTest : public ::testing::Test {
 protected:
  static WallTime at(std::uint64_t ms) { return {1'000'000 + ms}; }
  // Issues the token `id`, for one second.
  Result<InviteReply> issue(std::uint8_t id, std::uint32_t uses, std::uint64_t ms = 0) {
    return invites_.issue({{}, {}, {id}, {}, {}, {"192.0.2.1:7440"}}, {uses, 1000}, at(ms));
  }
  Invites invites_;
};

TEST_F(InvitesTest, uses_are_counted_and_time_ends_them) {
  ASSERT_TRUE(issue(1, 3));
  for (int use = 0; use < 3; ++use) EXPECT_TRUE(invites_.consume({1}, at(999))) << use;
  EXPECT_FALSE(invites_.secret({1}, at(999)));
  EXPECT_THAT(invites_.consume({1}, at(999)).error().message, HasSubstr("used up"));
  ASSERT_TRUE(issue(2, 3));
  EXPECT_TRUE(invites_.secret({2}, at(999)));
  EXPECT_FALSE(invites_.secret({2}, at(1000)));
  EXPECT_THAT(invites_.consume({2}, at(1000)).error().message, HasSubstr("expired"));
  EXPECT_FALSE(invites_.secret({3}, at(0)));
}

TEST_F(InvitesTest, the_list_is_bounded_and_expired_ones_make_room) {
  for (std::size_t i = 0; i < limits::invites; ++i) ASSERT_TRUE(issue(1, 1)) << i;
  EXPECT_EQ(issue(1, 1).error().code, Error::Code::full);
  EXPECT_EQ(invites_.list.size(), limits::invites);
  EXPECT_TRUE(issue(1, 1, 1000));
  EXPECT_EQ(invites_.list.size(), 1u);
}

}  // namespace
}  // namespace syncline::invites_cases
