#include "storage/index/journal.h"

#include <gtest/gtest.h>

namespace syncline::journal_cases {
namespace {

class JournalTest : public ::testing::Test {
 protected:
  void open(std::uint64_t now_us, std::uint64_t max_bytes = 1 << 20) {
    index = Index::open(*kv).value();
    journal.emplace(*index, *kv, now_us, max_bytes);
  }
  void commit(BytesView record) {
    journal->append(record);
    journal->flush();
    ASSERT_TRUE(index->commit());
  }

  std::unique_ptr<MemoryKv> kv = make_memory_kv();
  std::unique_ptr<Index> index;
  std::optional<Journal> journal;
};

TEST_F(JournalTest, PagesThroughCommittedRecordsOnly) {
  open(1000);
  for (int i = 1; i < 9000; ++i) journal->append(std::to_string(i));
  EXPECT_TRUE(journal->read(0, 10).empty());
  for (int i = 9000; i <= 9300; ++i) commit(std::to_string(i));
  for (std::uint64_t after = 1000; after < 10'300;) {
    const auto page = journal->read(after, 100);
    ASSERT_EQ(page.size(), 100u);
    for (const auto& item : page) {
      ASSERT_EQ(item.number, ++after);
      ASSERT_EQ(item.bytes, std::to_string(after - 1000));
    }
  }
}

TEST_F(JournalTest, ACursorSkipsNothingAfterAPowerLossOrWithAClockSetBack) {
  open(1000);
  commit("durable");
  kv->make_durable();
  commit("read, then lost");
  const std::uint64_t cursor = journal->last();
  kv->crash(true);
  open(2000);
  commit("after the power loss");
  open(5);
  commit("with a wrong clock");
  const auto items = journal->read(cursor, 10);
  ASSERT_EQ(items.size(), 2u);
  EXPECT_EQ(items[1].bytes, "with a wrong clock");
}

TEST_F(JournalTest, DropsTheOldestRecordsAndReportsItsFloor) {
  for (int run = 0; run < 10; ++run) {
    open(1000, 20'000);
    for (int i = 0; i < 100; ++i) commit(Bytes(91, 'x'));
  }
  const auto items = journal->read(0, 1000);
  ASSERT_GE(items.size(), 100u);
  EXPECT_LE(items.size(), 200u);
  EXPECT_EQ(items.front().number, journal->floor() + 1);
  EXPECT_EQ(items.back().number, 2000u);
}

}  // namespace
}  // namespace syncline::journal_cases
