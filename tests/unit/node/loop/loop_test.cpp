#include "node/loop/loop.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>

namespace syncline::loop_cases {
namespace {

// Posts `count` functions. Returns how many of them have run in each turn of the loop.
std::vector<int> posted_per_turn(int count) {
  Loop loop;
  std::vector<int> turns;
  int ran = 0;
  loop.before_wait([&] { turns.push_back(0); });
  for (int number = 0; number < count; ++number) {
    loop.post([&, number] {
      EXPECT_EQ(number, ran);
      ++turns.back();
      if (++ran == count) loop.stop();
    });
  }
  loop.run();
  return turns;
}

TEST(Loop, ThousandsOfResultsRunInOrderOverSeveralTurns) {
  const std::vector<int> turns = posted_per_turn(10'000);
  EXPECT_EQ(std::reduce(turns.begin(), turns.end()), 10'000);
  EXPECT_LE(std::ranges::max(turns), 500);
}

TEST(Loop, AnUrgentQuestionOvertakesThousandsOfResults) {
  Loop loop;
  int ran = 0;
  for (int number = 0; number < 10'000; ++number) loop.post([&] { ++ran; });
  loop.post_urgent([&] {
    EXPECT_EQ(ran, 0);
    loop.stop();
  });
  loop.run();
}

TEST(Loop, AFewResultsRunInOneTurn) { EXPECT_EQ(posted_per_turn(100), std::vector{100}); }

}  // namespace
}  // namespace syncline::loop_cases
