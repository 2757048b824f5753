#include <gtest/gtest.h>

#include <atomic>
#include <future>

#include "node/loop/executor.h"

namespace syncline::executor_cases {
namespace {

TEST(Executor, WhatHasNotBegunCanBeDropped) {
  Executor executor(2);
  std::promise<void> begun, go_on;
  std::atomic<int> ended = 0;
  executor.run("a", true, [&] { begun.set_value(), go_on.get_future().wait(), ++ended; });
  begun.get_future().wait();
  for (const char* strand : {"a", "a", "b", ""})
    executor.run(strand, true, [&] { ended += 100; });  // no bulk task takes the last thread
  executor.drop();
  go_on.set_value();
  executor.join();
  EXPECT_EQ(ended, 1);
}

}  // namespace
}  // namespace syncline::executor_cases
