#include "storage/folder/piece_pipeline.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>

#include "protocol/limits.h"

namespace syncline::piece_pipeline_cases {
namespace {

// On the owner's thread, and on one of its own.
class PiecePipelineTest : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  Bytes content() const {
    Bytes out(GetParam(), '\0');
    for (std::size_t i = 0; i < out.size(); ++i) out[i] = static_cast<char>(i * 31 + i / 251);
    return out;
  }
};

TEST_P(PiecePipelineTest, DeliversEqualPiecesInOrderForAnyInputSizes) {
  const Bytes given = content();
  Bytes taken;
  std::vector<std::size_t> sizes;
  PiecePipeline pieces(given.size(), [&](BytesView piece) {
    taken += piece;
    sizes.push_back(piece.size());
    return Status{};
  });
  std::size_t step = 1;
  for (BytesView rest = given; !rest.empty(); step = step * 7 % 700'001) {
    const BytesView part = rest.substr(0, step);
    if (step % 2 == 0) {
      const std::span<char> buffer = pieces.space();
      const std::size_t fits = std::min(buffer.size(), part.size());
      std::copy_n(part.data(), fits, buffer.data());
      ASSERT_TRUE(pieces.add({buffer.data(), fits}));
      rest.remove_prefix(fits);
    } else {
      ASSERT_TRUE(pieces.add(part));
      rest.remove_prefix(part.size());
    }
  }
  ASSERT_TRUE(pieces.end());
  EXPECT_TRUE(taken == given);
  EXPECT_EQ(sizes.size(), (given.size() + limits::range_bytes - 1) / limits::range_bytes);
  EXPECT_TRUE(std::all_of(sizes.begin(), sizes.end() - 1,
                          [](std::size_t bytes) { return bytes == limits::range_bytes; }));
}

TEST_P(PiecePipelineTest, StopsAtTheFirstErrorAndReturnsIt) {
  const Bytes given = content();
  int calls = 0;
  PiecePipeline pieces(given.size(), [&](BytesView) -> Status {
    return ++calls < 3 ? Status{} : fail(Error::Code::full, "no space");
  });
  (void)pieces.add(given);
  const Status end = pieces.end();
  ASSERT_FALSE(end);
  EXPECT_EQ(end.error().code, Error::Code::full);
  EXPECT_EQ(calls, 3);
}

INSTANTIATE_TEST_SUITE_P(Sizes, PiecePipelineTest,
                         ::testing::Values(3 * limits::range_bytes + 1, (17 << 20) + 5));

TEST(PiecePipeline, NoExtraPieceFollowsIfAllSlotsAreFullAtTheEnd) {
  constexpr std::uint64_t enough_for_a_thread = 16 << 20, slots = 8;
  std::atomic<bool> all_added = false;
  std::size_t calls = 0;
  PiecePipeline pieces(enough_for_a_thread, [&](BytesView piece) {
    all_added.wait(false);  // so that every slot is taken when the end comes
    ++calls;
    EXPECT_EQ(piece.size(), limits::range_bytes);
    return Status{};
  });
  ASSERT_TRUE(pieces.add(Bytes(slots * limits::range_bytes, 'x')));
  all_added = true;
  all_added.notify_all();
  ASSERT_TRUE(pieces.end());
  EXPECT_EQ(calls, slots);
}

}  // namespace
}  // namespace syncline::piece_pipeline_cases
