#include <gtest/gtest.h>

#include <chrono>
#include <thread>

namespace syncline {
namespace {

// A test must not set the clock. But one that follows the wall clock counts from 1970.
TEST(SteadyClock, CountsFromTheStartOfTheMachine) {
  using std::chrono::steady_clock;
  const steady_clock::time_point before = steady_clock::now();
  EXPECT_LT(before.time_since_epoch(), std::chrono::years(20));
  while (steady_clock::now() == before) std::this_thread::yield();
  EXPECT_GT(steady_clock::now(), before);
}

}  // namespace
}  // namespace syncline
