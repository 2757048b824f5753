// When a reader waits for a new change although many older ones are overdue.
#include "node/replica/base/change_queue.h"

#include <gtest/gtest.h>

namespace syncline::change_queue_cases {
namespace {

using Kind = Obstacle::Kind;

constexpr std::uint64_t kOverdueMs = to_ms(limits::barrier_short);

class ChangeQueueTest : public ::testing::Test {
 protected:
  void add(const std::string& path, std::uint64_t at_ms) {
    ticket_ += 3;  // other folders take tickets, too
    queue_.add(ticket_, ChangeSize::small, {path, at_ms, 0});
  }
  void add_backlog(int changes) {
    for (int n = 0; n < changes; ++n) add("old" + std::to_string(n), 0);
  }
  void add_and_finish(std::uint64_t at_ms) {
    add("quick", at_ms);
    queue_.finish("quick", [](ChangeTicket, int) { return true; });
  }
  Obstacle obstacle(std::uint64_t now_ms) const {
    return queue_.obstacle(ClientRole::reader, ticket_, now_ms);
  }

  ChangeQueue<int> queue_;
  ChangeTicket ticket_ = 0;
};

TEST_F(ChangeQueueTest, AFewOverdueChangesDoNotHideANewOne) {
  add_backlog(10);
  EXPECT_EQ(obstacle(kOverdueMs).kind, Kind::overdue);
  add("new", kOverdueMs);
  add("newer", kOverdueMs);
  EXPECT_EQ(obstacle(kOverdueMs).kind, Kind::awaited);
  EXPECT_EQ(obstacle(kOverdueMs).path, "new");
}

TEST_F(ChangeQueueTest, NoReaderWaitsBehindABacklog) {
  add_backlog(200);
  add("new", 10 * kOverdueMs);
  EXPECT_EQ(obstacle(10 * kOverdueMs).kind, Kind::overdue);
}

TEST_F(ChangeQueueTest, AReaderWaitsForAShortBurstOnly) {
  add("thumbnail", 0);
  queue_.make_burst("thumbnail");
  EXPECT_EQ(obstacle(to_ms(limits::barrier_burst) - 1).kind, Kind::awaited);
  EXPECT_EQ(obstacle(to_ms(limits::barrier_burst)).kind, Kind::overdue);
  EXPECT_EQ(queue_.obstacle(ClientRole::uploader, ticket_, 10 * kOverdueMs).kind, Kind::awaited);
}

TEST_F(ChangeQueueTest, ABurstOfAnySizeDoesNotHideANewChange) {
  for (std::size_t n = 0; n < limits::barrier_changes + 10; ++n) {
    add(std::to_string(n), 0);
    queue_.make_burst(std::to_string(n));
  }
  EXPECT_EQ(queue_.of(ChangeSize::burst).size(), limits::barrier_changes);
  EXPECT_EQ(obstacle(0).kind, Kind::overdue) << "some of its changes are unknown";
  add("session", kOverdueMs);
  EXPECT_EQ(obstacle(kOverdueMs).kind, Kind::awaited);
  EXPECT_EQ(obstacle(kOverdueMs).path, "session");
}

TEST_F(ChangeQueueTest, NoReaderWaitsWhileManyChangesBecomeOverdue) {
  add_backlog(200);
  add_and_finish(kOverdueMs);
  add("new", kOverdueMs);
  EXPECT_EQ(obstacle(kOverdueMs).kind, Kind::overdue);
}

TEST_F(ChangeQueueTest, ChangesThatHangWhileOthersFinishAreNoBacklog) {
  add_backlog(200);
  add_and_finish(2 * kOverdueMs);
  add("new", 2 * kOverdueMs);
  EXPECT_EQ(obstacle(2 * kOverdueMs).kind, Kind::awaited);
  EXPECT_EQ(obstacle(2 * kOverdueMs).path, "new");
}

}  // namespace
}  // namespace syncline::change_queue_cases
