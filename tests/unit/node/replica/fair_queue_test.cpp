#include "node/replica/contents/fair_queue.h"

#include <gmock/gmock.h>

#include "node/replica/base/directory_load.h"

namespace syncline::core::fair_queue_cases {
namespace {

using ::testing::ElementsAre;

class FairQueueTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kTurnBytes = 100;

  void add(const std::string& path, std::uint64_t bytes = kTurnBytes) {
    Hash128 hash;
    hash.bytes[0] = static_cast<std::uint8_t>(files_.size());
    queue_.insert(path, files_.size(), hash);
    files_.emplace_back(path, bytes);
  }
  // Empties the queue, and returns the paths in their order.
  std::vector<std::string> drain() {
    std::vector<std::string> order;
    while (queue_.size() > 0) {
      const std::size_t rank = queue_.front().bytes[0];
      const auto& [path, bytes] = files_[rank];
      queue_.charge(bytes, kTurnBytes, kTurnBytes);
      queue_.erase(path, rank);
      order.push_back(path);
    }
    return order;
  }

  FairQueue queue_;
  std::vector<std::pair<std::string, std::uint64_t>> files_;
};

TEST_F(FairQueueTest, AnImportOfManyDirectoriesCountsAsOneBesideAnUpload) {
  for (const char* path : {"a/import/1/x", "a/import/2/x", "a/import/3/x", "a/01/me"}) add(path);
  EXPECT_THAT(drain(), ElementsAre("a/import/1/x", "a/01/me", "a/import/2/x", "a/import/3/x"));
}

TEST_F(FairQueueTest, TheFilesOfADirectoryKeepTheirOrderAndShareOneTurn) {
  for (const char* path : {"z", "y", "x", "d/b", "d/a"}) add(path);
  EXPECT_THAT(drain(), ElementsAre("z", "d/b", "y", "d/a", "x"));
}

TEST_F(FairQueueTest, ATurnHoldsSeveralSmallFiles) {
  for (const char* path : {"large/1", "large/2"}) add(path);
  for (const char* path : {"small/1", "small/2", "small/3"}) add(path, kTurnBytes / 2);
  EXPECT_THAT(drain(), ElementsAre("large/1", "small/1", "small/2", "large/2", "small/3"));
}

TEST_F(FairQueueTest, AFileCanLeaveBeforeItsTurn) {
  for (const char* path : {"a/b/c/1", "a/b/2", "a/d/3", "4"}) add(path);
  queue_.erase("a/b/c/1", 0);
  queue_.erase("a/d/3", 2);
  EXPECT_THAT(drain(), ElementsAre("a/b/2", "4"));
}

TEST(DirectoryLoad, APathIsLessCrowdedTheEarlierItBranchesOff) {
  DirectoryLoad load;
  {
    const DirectoryLoad::Share share(load, "2027/import/a.jpg", 10);
    EXPECT_EQ(load.bytes(), 10u);
    EXPECT_EQ(load.crowding("2027/import/b.jpg"), 40u);
    EXPECT_EQ(load.crowding("2027/import/below/b.jpg"), 30u);
    EXPECT_EQ(load.crowding("2027/01/b.jpg"), 20u);
    EXPECT_EQ(load.crowding("b.jpg"), 10u);
  }
  EXPECT_EQ(load.bytes() + load.crowding("2027/import/b.jpg"), 0u);
}

TEST(DirectoryLoad, DeepDirectoriesCountAsTheirAncestor) {
  EXPECT_EQ(branches_of("1/2/3/4/5/6/7/8/file").back(), "1/2/3/4/5/6/");
}

}  // namespace
}  // namespace syncline::core::fair_queue_cases
