#include "node/membership/name_lookups.h"

#include <gtest/gtest.h>

namespace syncline::name_lookups_cases {
namespace {

class NameLookupsTest : public ::testing::Test {
 protected:
  // Runs one round a second, in which only `answering` get an answer.
  void pass(int seconds, const std::vector<std::string>& answering) {
    for (int i = 0; i < seconds; ++i) {
      for (const std::string& name : answering) lookups_.on_answer(name, {}, now_ms_);
      now_ms_ += 1000;
      lookups_.begin_round(now_ms_);
    }
  }

  const std::vector<std::string> both_{"archive", "web"};
  NameLookups lookups_{both_};
  std::uint64_t now_ms_ = 0;
};

TEST_F(NameLookupsTest, TheSearchTimeCountsOnlyWhileEveryNameResolves) {
  pass(9, both_);
  pass(60, {"archive"});
  EXPECT_FALSE(lookups_.has_searched()) << "a lookup hangs";
  lookups_.on_failure("web");
  pass(9, both_);
  EXPECT_FALSE(lookups_.has_searched()) << "the time begins anew";
  pass(1, both_);
  EXPECT_TRUE(lookups_.has_searched());
}

TEST_F(NameLookupsTest, TheListIsCompleteOnlyWithAFreshAnswerForEveryName) {
  lookups_.begin_round(0);
  lookups_.on_answer("archive", {"a"}, 0);
  EXPECT_EQ(lookups_.under_way(), std::vector<std::string>{"web"});
  EXPECT_FALSE(lookups_.take_whole_list());
  lookups_.on_answer("web", {"b"}, 0);
  EXPECT_EQ(lookups_.take_whole_list(), (NameLookups::Addresses{"a", "b"}));
  pass(1, {"archive"});
  EXPECT_FALSE(lookups_.take_whole_list());
  lookups_.on_failure("web");
  EXPECT_FALSE(lookups_.take_whole_list());
}

}  // namespace
}  // namespace syncline::name_lookups_cases
