#include <gtest/gtest.h>

#include <atomic>
#include <future>

#include "node/loop/executor.h"

namespace syncline::executor_cases {
namespace {

TEST(Executor, TasksThatHaveNotStartedCanBeDropped) {
  Executor executor(2);
  std::promise<void> begun, go_on;
  std::atomic<int> ended = 0;
  executor.run("a", Priority::bulk, [&] {
    begun.set_value();
    go_on.get_future().wait();
    ++ended;
  });
  begun.get_future().wait();
  for (const char* strand : {"a", "a", "b", ""})
    executor.run(strand, Priority::bulk,
                 [&] { ended += 100; });  // no bulk task takes the last thread
  executor.drop();
  go_on.set_value();
  executor.join();
  EXPECT_EQ(ended, 1);
}

TEST(Executor, AnAwaitedTaskOvertakesOtherStrandsButNotItsOwn) {
  Executor executor(2);
  std::promise<void> begun, go_on;
  std::string order;  // one thread is left for these tasks
  executor.run("", Priority::bulk, [&] {
    begun.set_value();
    go_on.get_future().wait();
  });
  begun.get_future().wait();
  {
    const Executor::Batch batch(executor);
    executor.run("a", Priority::ordinary, [&] { order += 'a'; });
    executor.run("b", Priority::ordinary, [&] {
      order += 'b';
      go_on.set_value();
    });
    executor.run("a", Priority::awaited, [&] { order += 'A'; });
    executor.run("c", Priority::awaited, [&] { order += 'C'; });
    executor.run("d", Priority::awaited, [&] { order += 'D'; });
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
      executor.run("", Priority::background, [&, name] { order += name; });
    for (const char name : std::string("ab"))
      executor.run("", Priority::bulk, [&, name] { order += name; });
  }
  executor.join();
  EXPECT_EQ(order, "1a2b34");
}

}  // namespace
}  // namespace syncline::executor_cases
