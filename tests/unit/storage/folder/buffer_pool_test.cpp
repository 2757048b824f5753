#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <thread>
#include <vector>

#include "protocol/limits.h"
#include "storage/folder/buffer_pool.h"

namespace syncline::buffer_pool_cases {
namespace {

// Each keeps some pieces at a time, and lets the oldest go.
TEST(BufferPool, ABufferIsNeverSharedByTwoPieces) {
  constexpr std::size_t in_use = 5, sizes[] = {limits::range_bytes, limits::range_bytes / 2, 100,
                                               limits::range_bytes + 1, limits::message_bytes + 1};
  std::vector<std::thread> threads;
  for (int thread = 0; thread < 4; ++thread) {
    threads.emplace_back([&, thread] {
      struct Piece {
        std::shared_ptr<char[]> buffer;
        std::size_t bytes;
        char mark;
      };
      std::vector<Piece> pieces;
      for (int i = 0; i < 400; ++i) {
        const std::size_t bytes = sizes[static_cast<std::size_t>(i) % std::size(sizes)];
        const char mark = static_cast<char>(4 * i + thread);
        pieces.push_back({pooled_buffer(bytes), bytes, mark});
        std::memset(pieces.back().buffer.get(), mark, bytes);
        if (pieces.size() <= in_use) continue;
        const Piece& oldest = pieces.front();
        ASSERT_EQ(std::count(oldest.buffer.get(), oldest.buffer.get() + oldest.bytes, oldest.mark),
                  static_cast<long>(oldest.bytes));
        pieces.erase(pieces.begin());
      }
    });
  }
  for (std::thread& t : threads) t.join();
}

}  // namespace
}  // namespace syncline::buffer_pool_cases
