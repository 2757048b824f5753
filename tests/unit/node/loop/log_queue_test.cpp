#include "node/loop/log_queue.h"

#include <gmock/gmock.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>

#include <cstdio>
#include <future>

#include "node/loop/log.h"
#include "protocol/check.h"

namespace syncline::log_queue_cases {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::StartsWith;

// Blocks in every write until `opening` is set.
struct Reader final : spdlog::sinks::base_sink<std::mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    opened.wait();
    lines.emplace_back(message.payload.data(), message.payload.size());
  }
  void flush_() override {}

  std::promise<void> opening;
  std::shared_future<void> opened = opening.get_future();
  std::vector<std::string> lines;
};

struct LogQueueTest : ::testing::Test {
  void start(LogQueue::Limits limits) {
    queue = std::make_shared<LogQueue>(reader, limits);
    log.sinks() = {queue};
  }
  std::shared_ptr<Reader> reader = std::make_shared<Reader>();
  std::shared_ptr<LogQueue> queue;
  spdlog::logger log{""};
};

TEST_F(LogQueueTest, ReportsTheNumberOfDroppedLinesWhenTheReaderResumes) {
  start({.bytes = 1, .stall = 1min, .drain = 1min});
  for (int line = 0; line < 1000; ++line) log.info("{}", line);
  reader->opening.set_value();
  ASSERT_TRUE(queue->drain());
  log.info("next");
  ASSERT_TRUE(queue->drain());
  EXPECT_THAT(reader->lines, ElementsAre("0", StartsWith("dropped 999 log lines"), "next"));
}

TEST_F(LogQueueTest, KeepsCriticalLinesAndGivesUpOnABlockedReader) {
  start({.bytes = 1, .stall = 10ms, .drain = 1h});
  log.info("first");
  log.error("second");
  log.critical("a check failed");
  EXPECT_FALSE(queue->drain());
  reader->opening.set_value();
  log.sinks().clear();
  queue.reset();
  EXPECT_THAT(reader->lines,
              ElementsAre("first", StartsWith("dropped 1 log line,"), "a check failed"));
}

struct SlowStderr final : spdlog::sinks::base_sink<std::mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    std::this_thread::sleep_for(20ms);
    std::fwrite(message.payload.data(), 1, message.payload.size(), stderr);
  }
  void flush_() override {}
};

TEST(LogDeathTest, AFailedCheckWaitsForASlowReader) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto fail_a_check = [] {
    spdlog::default_logger()->sinks() = {std::make_shared<SlowStderr>()};
    start_log();
    spdlog::warn("the line before;");
    CHECK(1 + 1 == 3);
  };
  EXPECT_DEATH(fail_a_check(), "the line before;.*the check `1 . 1 == 3` failed");
}

}  // namespace
}  // namespace syncline::log_queue_cases
