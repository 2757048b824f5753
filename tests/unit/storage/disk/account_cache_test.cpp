// What the lookups of users and groups return while a directory service is down.
#include "storage/disk/account_cache.h"

#include <gtest/gtest.h>

namespace syncline::account_cache_cases {
namespace {

Result<std::string> service_answer;
int service_calls = 0;

Result<std::string> ask_service(std::uint32_t, bool) {
  ++service_calls;
  return service_answer;
}

class AccountCacheTest : public ::testing::Test {
 protected:
  // Looks the user up when the cached answer has expired.
  Result<std::string> later(Result<std::string> answer) {
    service_answer = std::move(answer);
    now_ += std::chrono::minutes(1);
    return cache_(1000, false, now_);
  }
  AccountCache<std::uint32_t, ask_service> cache_;
  std::chrono::steady_clock::time_point now_;
};

TEST_F(AccountCacheTest, TheLastGoodAnswerOutlastsAnOutage) {
  EXPECT_EQ(later("alice").value_or(""), "alice");
  EXPECT_EQ(later(fail(Error::Code::io, "timed out")).value_or(""), "alice");
  EXPECT_EQ(later(fail(Error::Code::not_found, "unavailable")).value_or(""), "alice");
  const int calls = service_calls;
  EXPECT_EQ(cache_(1000, false, now_).value_or(""), "alice");
  EXPECT_EQ(service_calls, calls) << "each file would wait for the service's timeout";
}

TEST_F(AccountCacheTest, ANewAnswerReplacesTheOldOne) {
  EXPECT_EQ(later("alice").value_or(""), "alice");
  EXPECT_EQ(later("bob").value_or(""), "bob");
}

TEST_F(AccountCacheTest, AnErrorWithoutAnEarlierAnswerIsNotRemembered) {
  EXPECT_FALSE(later(fail(Error::Code::io, "timed out")));
  service_answer = "alice";
  EXPECT_EQ(cache_(1000, false, now_).value_or(""), "alice");
}

}  // namespace
}  // namespace syncline::account_cache_cases
