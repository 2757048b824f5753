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
  executor.run("a", true, [&] {
    begun.set_value();
    go_on.get_future().wait();
    ++ended;
  });
  begun.get_future().wait();
  for (const char* strand : {"a", "a", "b", ""})
    executor.run(strand, true, [&] { ended += 100; });  // no bulk task takes the last thread
  executor.drop();
  go_on.set_value();
  executor.join();
  EXPECT_EQ(ended, 1);
}

TEST(Executor, AFirstTaskPassesOtherStrandsButNotItsOwn) {
  Executor executor(2);
  std::promise<void> begun, go_on;
  std::string order;  // one thread is left for these tasks
  executor.run("", true, [&] {
    begun.set_value();
    go_on.get_future().wait();
  });
  begun.get_future().wait();
  {
    const Executor::Batch batch(executor);
    executor.run("a", false, [&] { order += 'a'; });
    executor.run("b", false, [&] {
      order += 'b';
      go_on.set_value();
    });
    executor.run_first("a", [&] { order += 'A'; });
    executor.run_first("c", [&] { order += 'C'; });
    executor.run_first("d", [&] { order += 'D'; });
  }
  executor.join();
  EXPECT_EQ(order, "CDaAb");
}

TEST(Executor, ABacklogAndOtherBulkTasksTakeTurns) {
  Executor executor(2);
  std::string order;  // one thread may run bulk tasks
  {
    const Executor::Batch batch(executor);
    for (const char name : std::string("1234"))
      executor.run_backlog("", [&, name] { order += name; });
    for (const char name : std::string("ab")) executor.run("", true, [&, name] { order += name; });
  }
  executor.join();
  EXPECT_EQ(order, "1a2b34");
}

}  // namespace
}  // namespace syncline::executor_cases
