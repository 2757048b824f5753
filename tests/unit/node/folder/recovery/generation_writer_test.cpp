// However late the index is committed, a kill leaves no generation that passes for a restored
// index.
#include "node/folder/recovery/generation_writer.h"

#include <gtest/gtest.h>

#include "node/folder/recovery/tree_origin.h"
#include "protocol/content_hash.h"
#include "tests/memory_disk/file_system_memory.h"

namespace syncline::generation_writer_cases {
namespace {

// Runs timers and tasks only when the test lets time pass.
class SteppedScheduler final : public WorkScheduler {
 public:
  Clock::time_point now() const override { return time_; }
  Timer add_timer(std::function<void()> expired) override {
    timers_.push_back({kNever, std::move(expired)});
    return timers_.size() - 1;
  }
  void set_timer(Timer timer, Clock::time_point when) override { timers_[timer].due = when; }
  void next_turn(std::function<void()>) override { ADD_FAILURE(); }
  void submit(std::string, Priority, std::shared_ptr<Task> task) override {
    tasks_.push_back(std::move(task));
  }

  // Lets time pass, as if the loop were busy.
  void stall() { time_ += std::chrono::milliseconds(100); }
  void run_turn() {
    stall();
    for (Alarm& timer : timers_) {
      if (timer.due > time_) continue;
      timer.due = kNever;
      timer.expired();
    }
    for (const auto& task : std::exchange(tasks_, {})) {
      task->work();
      task->done();
    }
  }

 private:
  struct Alarm {
    Clock::time_point due;
    std::function<void()> expired;
  };
  Clock::time_point time_;
  std::vector<Alarm> timers_;
  std::vector<std::shared_ptr<Task>> tasks_;
};

// Begins with one generation on the marker that the index has recorded, but not committed.
class GenerationWriterTest : public ::testing::Test {
 protected:
  GenerationWriterTest() {
    EXPECT_TRUE(create_marker(*disk_, {}));
    context_.options.slot->put(
        std::make_shared<OpenFolder>(OpenFolder{disk_, *Folder::open(*disk_, key_, {})}));
    EXPECT_TRUE(mark_tree_known(*index_, *disk_, context_.options));
    EXPECT_TRUE(index_->commit());
    const std::int64_t before_ns = generation_ns();
    generation_writer_.on_change();
    scheduler_.run_turn();
    EXPECT_GT(generation_ns(), before_ns);
  }

  std::int64_t generation_ns() { return read_marker(*disk_, {}).value().fingerprint.mtime_ns; }
  TreeOrigin origin_after_a_kill() {
    const std::unique_ptr<Index> committed = *Index::open(*kv_);
    return tree_origin(*committed, *disk_, context_.options).value();
  }

  const HashKey key_{Key32{}};
  const std::shared_ptr<MemoryFileSystem> disk_ =
      std::make_shared<MemoryFileSystem>([] { return std::int64_t{1'700'000'000'000'000'000}; });
  const std::unique_ptr<Kv> kv_ = make_memory_kv();
  const std::unique_ptr<Index> index_ = *Index::open(*kv_);
  SteppedScheduler scheduler_;
  FolderContext context_{{}, scheduler_, *index_, *kv_, [](const Event&) {}};
  GenerationWriter generation_writer_{context_, [] { ADD_FAILURE(); }};
};

TEST_F(GenerationWriterTest, ABusyLoopAdvancesOnceForEachCommit) {
  generation_writer_.on_change();
  scheduler_.stall();
  generation_writer_.before_commit();
  EXPECT_EQ(origin_after_a_kill(), TreeOrigin::known);
}

TEST_F(GenerationWriterTest, AWorkersGenerationWaitsForTheCommit) {
  const std::int64_t before_ns = generation_ns();
  generation_writer_.on_change();
  scheduler_.run_turn();
  EXPECT_EQ(origin_after_a_kill(), TreeOrigin::known);
  ASSERT_TRUE(index_->commit());
  scheduler_.run_turn();
  EXPECT_GT(generation_ns(), before_ns);
  EXPECT_EQ(origin_after_a_kill(), TreeOrigin::known);
}

TEST_F(GenerationWriterTest, APeriodicScanAddsNoSecondGeneration) {
  ASSERT_TRUE(mark_tree_known(*index_, *disk_, context_.options));
  EXPECT_EQ(origin_after_a_kill(), TreeOrigin::known);
}

TEST_F(GenerationWriterTest, ATouchedOrLostMarkerGetsNoUncommittedGeneration) {
  const std::int64_t last_ns = generation_ns();
  ASSERT_TRUE(set_marker_mtime(*disk_, {}, last_ns + 3600 * to_ns(kRsyncTime)));
  ASSERT_TRUE(mark_tree_known(*index_, *disk_, context_.options));
  EXPECT_EQ(generation_ns(), last_ns);
  ASSERT_TRUE(disk_->remove_file(".syncline/folder"));
  ASSERT_TRUE(mark_tree_known(*index_, *disk_, context_.options));
  EXPECT_EQ(generation_ns(), last_ns);
  EXPECT_EQ(origin_after_a_kill(), TreeOrigin::known);
}

TEST_F(GenerationWriterTest, ALateWorkerDoesNotSetTheMarkerBack) {
  ASSERT_TRUE(index_->commit());
  const CommittedGeneration late = CommittedGeneration::take(*index_, 1).value();
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(mark_tree_known(*index_, *disk_, context_.options));
    ASSERT_TRUE(index_->commit());
  }
  EXPECT_FALSE(advance_marker(*disk_, context_.options, late));
  EXPECT_EQ(origin_after_a_kill(), TreeOrigin::known);
}

TEST_F(GenerationWriterTest, AnOlderOrMissingMarkerLeavesTheTreeUnverified) {
  const auto origin = [&] { return tree_origin(*index_, *disk_, context_.options).value(); };
  ASSERT_TRUE(set_marker_mtime(*disk_, {}, generation_ns() - to_ns(kRsyncTime)));
  EXPECT_EQ(origin(), TreeOrigin::unverified);
  ASSERT_TRUE(disk_->remove_file(".syncline/folder"));
  EXPECT_EQ(origin(), TreeOrigin::unverified);
  ASSERT_TRUE(settle_origin(*index_, *disk_, context_.options, WhoIsRight::cluster));
  EXPECT_EQ(origin(), TreeOrigin::old_copy);
}

}  // namespace
}  // namespace syncline::generation_writer_cases
