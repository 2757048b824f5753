#include "node/replica/event_batch.h"

#include <gtest/gtest.h>

#include "tests/unit/node/replica/farm.h"

namespace syncline::event_batch_cases {
namespace {

// Signatures pile up while the index cannot be written. They must not form an oversized batch.
TEST(EventBatch, LargeSignaturesAreCommittedInSeveralBatches) {
  constexpr std::size_t kFiles = 12, kBlocks = 200'000,
                        kSignatureBytes = kBlocks * (Hash128::size + 4);
  testing::ReplicaFarm farm(1);
  auto& machine = farm.machines[0];
  farm.feed(0, ScanFinished{1});
  std::deque<Event> events;
  std::vector<Hash128> contents;
  for (std::size_t i = 0; i < kFiles; ++i) {
    const std::string path = "video" + std::to_string(i);
    machine.disk->app_write(path, path);
    farm.advance(1000);
    Observation seen = farm.begin_read(0, path).observation;
    contents.push_back(seen.disk.content.hash);
    seen.signature = std::make_shared<const Signature>(
        Signature{.file_bytes = kBlocks * limits::delta_block_bytes,
                  .file_hash = contents.back(),
                  .weak = std::vector<std::uint32_t>(kBlocks),
                  .strong = std::vector<Hash128>(kBlocks)});
    events.push_back(Observed{1, std::move(seen)});
  }
  std::size_t batches = 0;
  for (; !events.empty(); ++batches) {
    step_batch(*machine.replica, *machine.index, events, [&] { return farm.now(); });
    EXPECT_LT(machine.index->uncommitted_bytes(), 16u * 1024 * 1024 + 2 * kSignatureBytes);
    ASSERT_TRUE(machine.index->commit());
    EXPECT_EQ(machine.index->uncommitted_bytes(), 0u);
  }
  EXPECT_GT(batches, 1u);
  EXPECT_LT(batches, kFiles);
  for (const Hash128& content : contents) EXPECT_TRUE(machine.index->signature(content));
}

}  // namespace
}  // namespace syncline::event_batch_cases
